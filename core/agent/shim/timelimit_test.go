package shim

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestLimitClock(t *testing.T) {
	const m = time.Minute
	tests := map[string]struct {
		run  func(c *limitClock) // from the start of a job with a limit of 10m and a notice of 2m
		want string
	}{
		"unchanged":                  {func(*limitClock) {}, "warn@8m0s 10m0s@10m0s"},
		"extended":                   {func(c *limitClock) { time.Sleep(5 * m); c.setLimit(20 * m) }, "warn@18m0s 20m0s@20m0s"},
		"extended after the warning": {func(c *limitClock) { time.Sleep(9 * m); c.setLimit(20 * m) }, "warn@8m0s warn@18m0s 20m0s@20m0s"},
		"repeated after the warning": {func(c *limitClock) { time.Sleep(9 * m); c.setLimit(10 * m) }, "warn@8m0s 10m0s@10m0s"},
		"shortened into the notice":  {func(c *limitClock) { time.Sleep(5 * m); c.setLimit(6 * m) }, "warn@5m0s 6m0s@6m0s"},
		"shortened into the past":    {func(c *limitClock) { time.Sleep(5 * m); c.setLimit(m) }, "1m0s@5m0s"},
		"lifted":                     {func(c *limitClock) { c.setLimit(core.Unlimited) }, ""},
		"finished":                   {func(c *limitClock) { c.setRunning(false); c.setLimit(m) }, ""},
		"set on an unlimited job": {func(c *limitClock) {
			c.setLimit(core.Unlimited)
			time.Sleep(15 * m)
			c.setLimit(20 * m)
		}, "warn@18m0s 20m0s@20m0s"},
		"of a later component": {func(c *limitClock) { c.update(func() { c.grace = componentGrace }) }, "warn@8m0s 10m0s@10m5s"},
		"changed while suspended": {func(c *limitClock) {
			time.Sleep(m)
			c.setSuspended(true)
			time.Sleep(15 * m)
			c.setLimit(5 * m)
			time.Sleep(15 * m)
			c.setSuspended(false)
		}, "warn@33m0s 5m0s@35m0s"},
	}
	for name, test := range tests {
		synctest.Test(t, func(t *testing.T) {
			events, began := make(chan string, 10), time.Now()
			c := &limitClock{
				limit: 10 * m, notice: 2 * m,
				warn:   func() { events <- fmt.Sprint("warn@", time.Since(began)) },
				expire: func(limit time.Duration) { events <- fmt.Sprint(limit, "@", time.Since(began)) },
			}
			c.setRunning(true)
			test.run(c)
			time.Sleep(time.Hour)
			var got []string
			for len(events) > 0 {
				got = append(got, <-events)
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("%s: got %v, want %s", name, got, test.want)
			}
		})
	}
}
