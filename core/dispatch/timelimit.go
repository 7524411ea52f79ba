package dispatch

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// CheckTimeLimitChange returns a Conflict error if a running job's node is known to be unable to change its time limit.
// The note is not empty if the node cannot be told at the moment.
func (d *Dispatch) CheckTimeLimitChange(job *core.Job) (note string, err error) {
	t, node := d.current(), job.BatchHost()
	if t == nil {
		return "", errNotLeading()
	}
	if announced, known := t.timeLimits.Load(node); known {
		support := announced.(*wire.TimeLimitSupport)
		if support == nil || slices.ContainsFunc(support.GetExcept(), func(run *wire.RunningJob) bool {
			return run.GetJob() == uint64(job.ID) && run.GetAttempt() == job.Attempt
		}) {
			return "", core.Refuse(core.Conflict, "time_limit_needs_upgrade", node)
		}
	}
	if s := t.session(node); s == nil || !s.welcomed.Load() || s.isClosed() {
		note = fmt.Sprintf("node %s is unreachable: job %s keeps its previous time limit until the agent reconnects",
			node, job.DisplayID())
	}
	return note, nil
}

// sendTimeLimit sends a launched job's time limit unless this session's agent already has it.
func (r *router) sendTimeLimit(s *session, view *state.View, job *core.Job) {
	over := overtime(view, job)
	if !s.setsTimeLimits || !s.attempts.setLimit(job, over) {
		return
	}
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_TimeLimit{TimeLimit: &wire.SetTimeLimit{
		Job: uint64(job.ID), Attempt: job.Attempt, Seconds: uint64(job.Spec.TimeLimit / time.Second),
		OverSeconds: uint64(over / time.Second),
	}}})
}

// overtime returns how long a job may run after its time limit: over_time_limit, but not past the end of its reservation.
func overtime(view *state.View, job *core.Job) time.Duration {
	over := time.Duration(*view.Rules().JobRules(job.Spec.Partition).OverTimeLimit)
	if limit, limited := job.ExpectedEnd(); limited && over > 0 {
		if end, bound := view.Rules().ReservationEnd(job.Spec, job.StartedAt); bound {
			return min(over, max(end.Sub(limit), 0))
		}
	}
	return over
}

// sendGrace sends SIGTERM to the steps of a job whose grace time has begun, once in a session.
func (r *router) sendGrace(s *session, job *core.Job) {
	entry := s.attempts.entry(job.ID)
	if !job.InGrace() || s.attempts.stateOf(job) != launched || entry.warned {
		return
	}
	s.attempts.markWarned(job.ID)
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Signal{Signal: &wire.SignalJob{
		Job: uint64(job.ID), Attempt: job.Attempt, Signal: int32(syscall.SIGTERM), BeginsGrace: true,
	}}})
}

func (l *attemptTracker) markWarned(job core.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := l.jobs[job]
	entry.warned = true
	l.jobs[job] = entry
}

// setLimit records that the agent has the time limit of a launched job, and reports whether that is new.
func (l *attemptTracker) setLimit(job *core.Job, over time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry, limit := l.jobs[job.ID], job.Spec.TimeLimit
	isLaunched := entry.attempt == job.Attempt && entry.state == launched
	unchanged := entry.hasLimit && entry.limit == limit && entry.over == over
	if !isLaunched || unchanged {
		return false
	}
	entry.hasLimit, entry.limit, entry.over = true, limit, over
	l.jobs[job.ID] = entry
	return true
}
