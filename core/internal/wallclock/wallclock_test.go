package wallclock

import (
	"testing"
	"time"
)

func TestOnlySettledStepsForwardCount(t *testing.T) {
	const day = 24 * time.Hour
	type event struct{ wait, systemOff, wantOff time.Duration } // the offsets are from the clock at the start
	for name, events := range map[string][]event{
		"small steps":      {{0, time.Minute, time.Minute}, {time.Second, 0, 0}},
		"forward and back": {{0, 245 * day, 0}, {25 * time.Second, 245 * day, 0}, {0, 0, 0}},
		"back and forward": {{0, -30 * day, -30 * day}, {time.Minute, 0, 0}},
		"a correction":     {{day, day, 0}, {SettleTime - 1, day, 0}, {1, day, day}, {time.Second, day, day}},
		"a second step":    {{0, day, 0}, {SettleTime - 1, 9 * day, 0}, {time.Minute, 9 * day, 0}},
		"a repeated step":  {{0, day, 0}, {time.Second, 0, 0}, {SettleTime, day, 0}},
	} {
		start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
		now := reading{wall: start}
		c := newClock(time.Minute, func() reading { return now })
		for i, e := range events {
			now.elapsed += e.wait
			now.wall = start.Add(now.elapsed + e.systemOff)
			if off := c.Now().Sub(start) - now.elapsed; off != e.wantOff {
				t.Errorf("%s, event %d: the clock is off by %v, want %v", name, i, off, e.wantOff)
			}
		}
	}
}
