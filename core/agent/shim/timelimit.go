package shim

import (
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// componentGrace delays the time limit of a heterogeneous job's later components. Their clocks start apart from the
// leader's, which must be the first to reach an equal limit: the script would otherwise see its steps fail, and go on.
const componentGrace = 5 * time.Second

// limitClock measures a job's run time against a limit that may change. It does not count suspensions.
type limitClock struct {
	notice time.Duration // how long before the limit warn is called
	warn   func()        // nil: the job wants no warning
	grace  time.Duration // how long after the limit expire is called
	expire func(limit time.Duration)

	mu        sync.Mutex // guards all below
	limit     time.Duration
	over      time.Duration // added to grace
	running   bool          // the job has processes
	suspended bool
	warned    bool
	elapsed   time.Duration // until since
	since     time.Time
	timer     *time.Timer
}

func (j *job) newLimitClock() *limitClock {
	terms := j.info.Spec.On()
	c := &limitClock{limit: j.info.Spec.TimeLimit, notice: terms.Notice}
	if terms.HetOffset > 0 {
		c.grace = componentGrace
	}
	c.expire = func(limit time.Duration) {
		if !j.order.GetHost() {
			j.failure.noteSilence()
		}
		j.stop(core.JobReport{
			State: core.JobTimeout, Reason: core.ReasonTimeLimit,
			Message: fmt.Sprintf("it reached its time limit of %v", limit),
		})
	}
	if terms.Signal != 0 {
		scope := wire.SignalScope_SIGNAL_SCOPE_UNSPECIFIED
		if terms.ToScript {
			scope = wire.SignalScope_SIGNAL_SCOPE_SCRIPT
		}
		c.warn = func() { j.signal(unix.Signal(terms.Signal), scope) }
	}
	return c
}

func (c *limitClock) setRunning(running bool) { c.update(func() { c.running = running }) }

func (c *limitClock) setSuspended(suspended bool) { c.update(func() { c.suspended = suspended }) }

func (c *limitClock) setOver(over time.Duration) { c.update(func() { c.over = over }) }

// setLimit replaces the limit. A job that was warned is warned again if the new time for that lies ahead.
func (c *limitClock) setLimit(limit time.Duration) {
	c.update(func() {
		c.limit = limit
		c.warned = c.warned && limit != core.Unlimited && c.elapsed >= limit-c.notice
	})
}

// update applies a change and sets the timer for the next event.
func (c *limitClock) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.counting() {
		c.elapsed += now.Sub(c.since)
	}
	c.since = now
	change()
	if c.timer != nil {
		c.timer.Stop()
	}
	if c.counting() && c.limit != core.Unlimited {
		next := c.limit + c.grace + c.over
		if c.warn != nil && !c.warned {
			next = c.limit - c.notice
		}
		c.timer = time.AfterFunc(next-c.elapsed, c.tick)
	}
}

func (c *limitClock) counting() bool { return c.running && !c.suspended }

// tick acts on what is due. That may be nothing, if a change overtook the timer.
func (c *limitClock) tick() {
	act := func() {}
	c.update(func() {
		switch limit := c.limit; {
		case !c.counting() || limit == core.Unlimited:
		case c.elapsed >= limit+c.grace+c.over && (c.warn == nil || c.warned || c.notice > 0):
			c.running, act = false, func() { c.expire(limit) }
		case c.warn != nil && !c.warned && c.elapsed >= limit-c.notice:
			c.warned, act = true, c.warn
		}
	})
	act()
}
