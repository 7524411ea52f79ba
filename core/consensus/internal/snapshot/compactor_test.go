package snapshot

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

func TestSlowSnapshotPostponesTheNextWithinABound(t *testing.T) {
	const limit = 100
	now := time.Now()
	for _, tc := range []struct {
		size  int64
		pause time.Duration
		want  bool
	}{
		{limit - 1, 0, false},
		{limit, 0, true},
		{overdueFactor*limit - 1, time.Second, false},
		{overdueFactor * limit, time.Second, true},
	} {
		c := Compactor{size: tc.size, paused: now.Add(tc.pause)}
		if got := c.tooLarge(limit, now); got != tc.want {
			t.Errorf("%d bytes with %v of the pause left: got %v, want %v", tc.size, tc.pause, got, tc.want)
		}
	}
}

// smallEntries is a log of which any number of entries fits into the size limit.
type smallEntries struct {
	raft.LogStore
	measuredLog
}

func (smallEntries) TailCount(most uint64, _ int64) (uint64, error) { return most, nil }

func TestLeaderOfALargeStateKeepsMoreLogForAnAbsentFollower(t *testing.T) {
	for _, tc := range []struct {
		leads, absent bool
		snapshotBytes int64
		want          uint64
	}{
		{true, false, 1 << 30, 5},
		{true, true, 1 << 20, 5},
		{true, true, 12 << 20, 15},
		{true, true, 1 << 30, 40},
		{false, true, 1 << 30, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, voters := membertest.NewClient(t, "c"), []string{"a", "b"}
			client.Committed.Record(1, membertest.Voters(voters...))
			if tc.leads {
				voters = voters[:1]
			}
			r := membertest.StartRaft(t, client.Server, voters...)
			c := Compactor{
				Server: client.Server, Committed: client.Committed, Contacts: raftstate.NewContacts(time.Second, 0, 0),
				Log: smallEntries{}, Limits: Limits{TrailingLogs: 5}, base: raftstate.SnapshotMark{Bytes: tc.snapshotBytes},
			}
			if !tc.absent {
				c.Contacts.Answered("b#1", time.Now(), r.CurrentTerm(), r.LastIndex())
			}
			if err := c.setTrailingLogs(r); err != nil || r.ReloadableConfig().TrailingLogs != tc.want {
				t.Errorf("%+v: it keeps %d entries (%v)", tc, r.ReloadableConfig().TrailingLogs, err)
			}
		})
	}
}

func TestNoSnapshotIsDueWhileCatchingUp(t *testing.T) {
	c := Compactor{Server: &local.Server{}, Progress: raftstate.NewProgress(), IsCorrupt: func() bool { return false }, size: 1 << 30}
	c.Progress.Deliver(1)
	for state, want := range map[string]string{local.ReadyCatchingUp: "", local.ReadyOK: "size"} {
		c.Server.Readiness.Store(&local.Verdict{State: state})
		if got := c.due(time.Now()); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}
