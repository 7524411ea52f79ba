package state

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// timely returns why a pending job must not start at the time of the entry, or nil.
func (e *entry) timely(job *core.Job) error {
	at, known := job.Earliest()
	latest, limited := job.Latest()
	switch {
	case !known:
		_, why := job.Awaits.Why()
		return core.Refuse(core.Conflict, "in_waiting_job", job.DisplayID(), why)
	case at.After(e.at):
		_, why := job.TooEarly()
		return core.Refuse(core.Conflict, "in_waiting_job", job.DisplayID(), why)
	case limited && e.at.After(latest):
		return core.Refuse(core.Conflict, "deadline_unreachable", job.DisplayID())
	}
	return nil
}

// limitByDeadline gives a staged job that starts a time limit with which it is over by its
// deadline.
func (e *entry) limitByDeadline(job *core.Job) {
	if limit := job.LimitAt(e.at); limit != job.Spec.TimeLimit {
		spec := *job.Spec
		spec.TimeLimit = limit
		job.Spec = &spec
	}
}

// expire removes a pending job that can no longer be over by its deadline, and stops one whose grace time is over.
func (e *entry) expire(id core.JobID) {
	job := e.job(id)
	if job != nil && job.InGrace() && !e.at.Before(job.Paused().Grace.Until) {
		e.stopVictim(e.editJob(id))
	}
	if job == nil || job.State != core.JobPending {
		return
	}
	if latest, limited := job.Latest(); !limited || !e.at.After(latest) {
		return
	}
	why := core.NewMessage("deadline_passed", job.Spec.On().End.UTC().Format(time.RFC3339))
	e.endAttempt(e.editJob(id), decided(core.JobDeadline, core.ReasonDeadline, why))
}
