package scheduler

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// ready returns how often a pending record may start as far as its hold, dependencies, begin time, deadline and
// array limit go, and for 0 the reason. Time alone changes the answer at until, unless that is zero.
func (p *picture) ready(job *core.Job, again *requeuedElements) (count uint32, until time.Time, barred verdict) {
	told := verdict{Reason: job.Reason, Message: job.Message}
	from, known := job.Earliest()
	switch {
	case job.Held != core.NotHeld, !known:
		return 0, until, told // the state sets these reasons
	case from.After(p.now):
		reason, message := core.TooEarly(from)
		return 0, from, verdict{Reason: reason, Message: message}
	}
	if latest, limited := job.Latest(); limited {
		if p.now.After(latest) {
			p.expired = append(p.expired, job.ID)
			return 0, p.now, told
		}
		until = latest.Add(time.Millisecond)
	}
	if job.Startable() == 0 || again.full(job) {
		return 0, until, arrayLimit(job)
	}
	return job.Startable(), until, barred
}

// wake has the next cycle no later than at.
func (p *picture) wake(at time.Time) {
	if p.next.IsZero() || at.Before(p.next) {
		p.next = at
	}
}
