package agent

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// failingInterval is the least time between two reports of one job's failed tasks. A script can run thousands of steps.
const failingInterval = 5 * time.Second

// failingAttempts holds the running jobs of which a task has failed. The leader does not acknowledge them.
type failingAttempts struct {
	mu       sync.Mutex
	attempts map[spool.Attempt]*failingAttempt // guarded by mu, the values too
}

type failingAttempt struct {
	failure *wire.Failure
	isSent  bool
	sentAt  time.Time
}

func (f *failingAttempts) note(attempt spool.Attempt, failure *wire.Failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := lazymap.Get(&f.attempts, attempt, func() *failingAttempt { return &failingAttempt{} })
	known.failure, known.isSent = failure, false
}

func (f *failingAttempts) end(attempt spool.Attempt) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.attempts, attempt)
}

// resend is for a new stream: the last leader may have lost a report.
func (f *failingAttempts) resend() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, known := range f.attempts {
		known.isSent = false
	}
}

// take returns the reports that are due.
func (f *failingAttempts) take(now time.Time) (due []*wire.FailingAttempt) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for attempt, known := range f.attempts {
		if known.isSent || now.Sub(known.sentAt) < failingInterval {
			continue
		}
		known.isSent, known.sentAt = true, now
		due = append(due, &wire.FailingAttempt{Job: uint64(attempt.Job), Attempt: attempt.Number, Failure: known.failure})
	}
	return due
}

// sendFailing reports the running jobs whose tasks have failed, if any is due.
func (c *session) sendFailing() error {
	due := c.agent.failing.take(time.Now())
	if len(due) == 0 {
		return nil
	}
	return c.send(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: &wire.JobReports{Failing: due}}})
}
