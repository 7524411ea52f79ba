package dispatch

import (
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
)

// launchState is how far an attempt has come between the controller and one agent.
type launchState uint8

const (
	launched    launchState = iota + 1 // the agent was told to run it, or says that it does
	terminating                        // the agent was told to end it
	reported                           // the agent said how it ended
)

// trackedAttempt is what was said about one attempt of a job.
type trackedAttempt struct {
	attempt   uint32
	state     launchState
	suspended bool // it was told to stop the job's processes for now

	hasLimit bool // it was told the time limit in this session
	limit    time.Duration
	over     time.Duration
	warned   bool // it was told that the grace time has begun
}

// attemptTracker keeps what one agent and its controller told each other about jobs, so that
// each thing is said once in a session. Only the router adds and removes; the session
// marks what was reported, before it passes the report on: whoever then sees the job
// end in the state finds it marked.
//
// An entry stays until the state shows the attempt as over. Dropping it when the report
// is acknowledged would let a router that looks at an older view launch the job again.
type attemptTracker struct {
	mu   sync.Mutex
	jobs map[core.JobID]trackedAttempt // guarded by mu
}

// stateOf returns the standing of a job's present attempt, 0 if nothing was said about it.
func (l *attemptTracker) stateOf(job *core.Job) launchState {
	if entry := l.entry(job.ID); entry.attempt == job.Attempt {
		return entry.state
	}
	return 0
}

// entry returns what was said about a job, zeros if nothing was.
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

// markReported notes that the agent said how an attempt ended.
func (l *attemptTracker) markReported(a attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if entry, ok := l.jobs[a.job]; ok && entry.attempt == a.number {
		l.jobs[a.job] = trackedAttempt{attempt: a.number, state: reported}
	}
}
