package batchdelay

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWait(t *testing.T) {
	const gap = Max / 100 // between returning callers
	for name, c := range map[string]struct {
		answered, returning int
		pause, want         time.Duration
	}{
		"few callers":        {answered: 3, returning: 1},
		"all return":         {answered: 16, returning: 16, want: 16 * gap},
		"one stays away":     {answered: 16, returning: 15, want: Max},
		"a large batch":      {answered: 500, returning: 500, want: largeBatch * gap},
		"late in the delay":  {answered: 16, returning: 1, pause: Max - gap, want: gap},
		"the load has ended": {answered: 16, returning: 1, pause: Max},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d Delay
			for range 2 { // the first batch leaves no trace
				d.Queued(c.answered)
				d.Sent(c.answered)
				d.Answered(c.answered)
			}
			time.Sleep(c.pause)
			for i := range c.returning {
				defer time.AfterFunc(time.Duration(i+1)*gap, func() { d.Queued(1) }).Stop()
			}
			began, active := time.Now(), d.Active()
			if d.Wait(); time.Since(began) != c.want || active != (c.want > 0) {
				t.Errorf("%s: waited %v (active: %v), want %v", name, time.Since(began), active, c.want)
			}
		})
	}
}
