package dispatch

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

// launchState is what the leader and one agent have exchanged about an attempt.
type launchState uint8

const (
	notLaunched launchState = iota // the attempt is not tracked
	launched                       // Launch was sent, or the agent has listed it as running
	terminating                    // Terminate was sent
	reported                       // the agent has reported its end
)

// trackedAttempt is what one session has sent and received about a job's attempt.
type trackedAttempt struct {
	attempt   uint32
	state     launchState
	suspended bool // it was told to stop the job's processes for now

	hasLimit bool // it was told the time limit in this session
	limit    time.Duration
	over     time.Duration
	warned   bool // it was told that the grace time has begun
}

// attemptTracker records the attempts of one session, so that each message is sent once. Only the router adds and
// removes entries. The session's goroutine marks a report before it queues it, so the router finds the mark when it
// sees the job's end in the state.
//
// An entry stays until the state shows the attempt as finished. If it were dropped when the report is acknowledged, a
// router with an older view would launch the job again.
type attemptTracker struct {
	mu   sync.Mutex
	jobs map[core.JobID]trackedAttempt // guarded by mu
}

// stateOf returns the state of a job's current attempt.
func (l *attemptTracker) stateOf(job *core.Job) launchState {
	if entry := l.entry(job.ID); entry.attempt == job.Attempt {
		return entry.state
	}
	return notLaunched
}

// entry returns a job's entry, or the zero value.
func (l *attemptTracker) entry(job core.JobID) trackedAttempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.jobs[job]
}

func (l *attemptTracker) set(job core.JobID, entry trackedAttempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.jobs[job] = entry
}

func (l *attemptTracker) remove(job core.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.jobs, job)
}

// markReported records that the agent has reported an attempt's end.
func (l *attemptTracker) markReported(a attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if entry, ok := l.jobs[a.job]; ok && entry.attempt == a.number {
		l.jobs[a.job] = trackedAttempt{attempt: a.number, state: reported}
	}
}
