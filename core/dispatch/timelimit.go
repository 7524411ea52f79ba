package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// CheckTimeLimitChange returns a Conflict error if a running job's node is known to be unable to change its time limit.
// The note is not empty if the node cannot be told at the moment.
func (d *Dispatch) CheckTimeLimitChange(job *core.Job) (note string, err error) {
	t, node := d.current(), firstNode(job)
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
	if s := t.session(node); s == nil || !s.welcomed.Load() || s.over() {
		note = fmt.Sprintf("node %s is unreachable: job %s keeps its previous time limit until the agent reconnects",
			node, job.DisplayID())
	}
	return note, nil
}

// tellTimeLimit sends a launched job's time limit unless this session's agent already has it.
func (r *router) tellTimeLimit(s *session, job *core.Job) {
	if !s.setsTimeLimits || !s.ledger.setLimit(job) {
		return
	}
	s.push(&wire.ControllerMessage{Kind: &wire.ControllerMessage_TimeLimit{TimeLimit: &wire.SetTimeLimit{
		Job: uint64(job.ID), Attempt: job.Attempt, Seconds: uint64(job.Spec.TimeLimit / time.Second),
	}}})
}

// setLimit records that the agent has the time limit of a launched job, and reports whether that is new.
func (l *ledger) setLimit(job *core.Job) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry, limit := l.jobs[job.ID], job.Spec.TimeLimit
	if entry.attempt != job.Attempt || entry.standing != launched || entry.hasLimit && entry.limit == limit {
		return false
	}
	entry.hasLimit, entry.limit = true, limit
	l.jobs[job.ID] = entry
	return true
}
