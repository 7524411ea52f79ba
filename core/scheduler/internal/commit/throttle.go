package commit

import (
	"math"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Throttle limits the writes of pending reasons and reservations, because submissions wait behind each log entry. The
// first write passes at once; those that follow within the interval are left to a later cycle.
type Throttle struct {
	Interval time.Duration
	Disabled bool // nothing is ever due

	Written  time.Time // the last write
	Deferred bool      // a write was held back since the last forced cycle, which alone calls every policy for its reasons
}

// Due reports whether a cycle may write.
func (t *Throttle) Due(now time.Time, force bool) bool {
	since := now.Sub(t.Written)
	return !t.Disabled && (force || since < 0 || since >= t.Interval)
}

// Filter returns the reasons if they are due, and otherwise defers them.
func (t *Throttle) Filter(reasons []core.Wait, now time.Time, force bool) []core.Wait {
	if !t.Due(now, force) {
		t.Deferred = t.Deferred || len(reasons) > 0
		return nil
	}
	if len(reasons) > 0 {
		t.Written = now
	}
	return reasons
}

// Remaining returns the time until deferred writes are due, or the longest duration if there are none.
func (t *Throttle) Remaining(now time.Time) time.Duration {
	if !t.Deferred {
		return math.MaxInt64
	}
	return t.Written.Add(t.Interval).Sub(now)
}
