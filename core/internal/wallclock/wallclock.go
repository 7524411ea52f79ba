// Package wallclock gives the time for writes that cannot be undone, such as log timestamps, certificates and the
// deletion of old records. It notices a step of the system clock by comparing that with the monotonic clock, and ignores
// a step forward until it has lasted for SettleTime. It cannot know that the clock was wrong from the start.
package wallclock

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// SettleTime is how long a step must last to count as a correction.
const SettleTime = time.Hour

// jitter is the largest step back that counts at once. Otherwise undoing a step back would look like a step forward.
const jitter = time.Minute

// Clock is the system clock without its recent steps forward. A nil Clock is the system clock. It is safe for
// concurrent use.
type Clock struct {
	tolerance time.Duration
	read      func() reading

	mu      sync.Mutex
	trusted reading // the last one that was accepted; guarded by mu, like stepped
	stepped reading // the first one after the present step; zero: there is none
}

// reading is both clocks at one moment.
type reading struct {
	wall    time.Time
	elapsed time.Duration // since an arbitrary start
}

// stepSince returns how far the system clock has been set forward since an earlier reading.
func (r reading) stepSince(earlier reading) time.Duration {
	return r.wall.Round(0).Sub(earlier.wall.Round(0).Add(r.elapsed - earlier.elapsed))
}

// New returns a Clock that follows steps forward of up to tolerance at once.
func New(tolerance time.Duration) *Clock {
	start := time.Now()
	return newClock(tolerance, func() reading {
		now := time.Now()
		return reading{now, now.Sub(start) + suspended()}
	})
}

func newClock(tolerance time.Duration, read func() reading) *Clock {
	return &Clock{tolerance: tolerance, read: read, trusted: read()}
}

// suspended returns how long the machine has been suspended, which Go's monotonic clock leaves out.
func suspended() time.Duration {
	var boot, monotonic unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &monotonic) != nil || unix.ClockGettime(unix.CLOCK_BOOTTIME, &boot) != nil {
		return 0
	}
	return time.Duration(boot.Nano() - monotonic.Nano())
}

// Now returns the system time or, while a step has not settled, the earlier of that and the time without the step. The
// earlier one is safe whichever is right: it expires and deletes nothing early.
func (c *Clock) Now() time.Time {
	now, _ := c.check()
	return now
}

// Step returns the size of a step that has not settled, negative if it went back, or 0.
func (c *Clock) Step() time.Duration {
	_, step := c.check()
	return step
}

func (c *Clock) check() (now time.Time, step time.Duration) {
	if c == nil {
		return time.Now(), 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.read()
	if c.stepped.wall.IsZero() || r.stepSince(c.stepped).Abs() > jitter {
		c.stepped = r
	}
	step = r.stepSince(c.trusted)
	if -jitter <= step && step <= c.tolerance || r.elapsed-c.stepped.elapsed >= SettleTime {
		c.trusted, c.stepped = r, reading{}
		return r.wall, 0
	}
	if step < 0 {
		return r.wall, step
	}
	return c.trusted.wall.Add(r.elapsed - c.trusted.elapsed), step
}
