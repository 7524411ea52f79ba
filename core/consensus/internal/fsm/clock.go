package fsm

import (
	"sync"
	"time"
)

// slowdown divides the speed of cluster time while that is ahead of the wall clock. It must go on, because delays and
// usage are measured in it, and the wall clock must catch up.
const slowdown = 2

// Clock provides cluster time: the wall clock, but never earlier than a time that was stamped or applied here.
type Clock struct {
	Now func() time.Time

	mu   sync.Mutex
	last time.Time // without a monotonic reading; guarded by mu, like seen
	seen time.Time // Now when last was set
}

// Read returns the time that an entry would get now.
func (c *Clock) Read() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(c.Now())
}

// Stamp returns the time for the next entry.
func (c *Clock) Stamp() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.Now()
	c.last, c.seen = c.at(now), now
	return c.last
}

func (c *Clock) at(now time.Time) time.Time {
	if slowed := c.last.Add(max(now.Sub(c.seen), 0) / slowdown); slowed.After(now) {
		return slowed
	}
	return now.Round(0)
}

// atLeast sets a lower bound for later stamps.
func (c *Clock) atLeast(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at.After(c.last) {
		c.last, c.seen = at, c.Now()
	}
}

// Latest returns the newest time that was stamped or applied, zero for none.
func (c *Clock) Latest() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}
