package raftstate

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHeartbeatWaitsOnlyWhileReplicationProvesContact(t *testing.T) {
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		meanwhile func(*Contacts) // after 60 ms
		want      time.Duration
	}{
		"silence":           {func(*Contacts) {}, 100 * ms},
		"accepted entries":  {func(c *Contacts) { c.Replicating("b")(true) }, 160 * ms},
		"rejected entries":  {func(c *Contacts) { c.Replicating("b")(false) }, 100 * ms},
		"entries under way": {func(c *Contacts) { c.Replicating("b") }, 100 * ms},
		"another's entries": {func(c *Contacts) { c.Replicating("c")(true) }, 100 * ms},
		"a read that waits": {func(c *Contacts) { c.Heartbeats.Hurry(true) }, 60 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := NewContacts(0, 0, 0), time.Now()
			c.Heartbeats.Silence = 100 * ms
			time.AfterFunc(60*ms, func() { tc.meanwhile(c) })
			c.Heartbeats.Hold("b", began)
			if held := time.Since(began); held != tc.want {
				t.Errorf("%s: held for %v, want %v", name, held, tc.want)
			}
		})
	}
}
