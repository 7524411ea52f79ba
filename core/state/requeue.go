package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// requeueJobs has running jobs ended and queued again, and finished ones queued at once.
func (e *entry) requeueJobs(c core.RequeueJobs) (core.Controlled, error) {
	by := shorten(c.By, core.MaxNameBytes)
	finished := false // whether the finished records of the current reference are meant
	return e.controlJobs(c.JobSelection, by, control{
		begin: func(_ core.JobRef, jobs []*core.Job) {
			active := func(job *core.Job) bool { return !job.State.Terminal() && job.Spec.On().HetOffset == 0 }
			finished = c.Finished && (*e.rules.JobRules(jobs[0].Spec.Partition).RequeueFinishedElements || !slices.ContainsFunc(jobs, active))
		},
		whole: always,
		refuse: func(job *core.Job) error {
			if job.Spec.On().HetOffset > 0 && len(c.Refs) > 0 { // it follows its leader
				return refusePart(job)
			}
			if finished && job.State.Terminal() {
				return e.refuseRevival(job)
			}
			return refuseRequeue(job)
		},
		change: func(job *core.Job) bool {
			job = e.editJob(job.ID)
			if job.State.Terminal() {
				e.revive(job, c.Hold, by)
				return true
			}
			if job.State != core.JobCompleting {
				e.transition(job, core.JobCompleting)
			}
			job.RequeuedBy = by
			pause := job.Paused()
			pause.PreemptedBy = 0
			job.SetPause(pause)
			job.Held = max(job.Held, c.Hold)
			e.closeEnd(job.ID)
			return true
		},
	})
}

func refuseRequeue(job *core.Job) error {
	switch {
	case !job.State.Allocated():
		return core.Refuse(core.Conflict, "requeue_not_running", job.DisplayID(), job.State)
	case job.CancelledBy != "":
		return core.Refuse(core.Conflict, "job_being_cancelled", job.DisplayID())
	case job.Spec.NoRequeue:
		return core.Refuse(core.Conflict, "requeue_forbidden", job.DisplayID())
	}
	return nil
}

// requeue frees what a staged record held and makes it wait again. Its payload was kept
// for it, and the next start is another attempt; this one ended as end says.
func (e *entry) requeue(job *core.Job, end ending) {
	backoff, next := e.backoffAfter(job, cmp.Or(end.EndedAt, e.at)), job.Paused().Next
	e.keepAttempt(job, end)
	e.free(job)
	e.transition(job, core.JobPending)
	job.SetPause(core.Pause{Released: job.Paused().Released, Recovery: e.recoveryOf(job, end.State), Backoff: backoff})
	job.Placements, job.Placed, job.StartedAt = nil, nil, time.Time{}
	clearReason(job)
	if backoff.Until.After(e.at) {
		reason, why := job.TooEarly()
		e.explain(job, reason, why)
	}
	ranIn := job.Spec.On().Reservation
	if next.Spec != nil {
		e.takeNextSpec(job, next.Spec)
	}
	leaveMagneticReservation(job, ranIn)
	if next.Held > job.Held {
		e.hold(job, next.Held, next.HeldBy)
	} else if job.Held != core.NotHeld {
		e.hold(job, job.Held, job.RequeuedBy)
	}
	job.RequeuedBy = ""
	if end.Unstarted && job.Held != core.NotHeld {
		e.explain(job, job.Reason, core.NewMessage("held_after_failed_starts", e.startsOf(job), end.why))
	}
}

// backoffAfter returns the backoff of a job that is requeued, given the end of its last attempt.
func (e *entry) backoffAfter(job *core.Job, ended time.Time) core.Backoff {
	backoff := job.Paused().Backoff
	if !e.has(feature.Backoff) || job.StartedAt.IsZero() { // it was cancelled while pending
		return backoff
	}
	return backoff.After(job.Ran(ended), ended, e.rules.MaxRequeueDelay(job.Spec.Partition))
}

// endBackoff ends the delay of a staged record whose begin time was updated. Its next requeue still waits longer.
func endBackoff(job *core.Job) {
	pause := job.Paused()
	pause.Backoff.Until = time.Time{}
	job.SetPause(pause)
}

// refuseRevival returns why a finished job cannot be requeued, or nil.
func (e *entry) refuseRevival(job *core.Job) error {
	switch id := job.DisplayID(); {
	case job.Interactive:
		return core.Refuse(core.Conflict, "requeue_of_allocation", id, job.State)
	case job.Spec.NoRequeue:
		return core.Refuse(core.Conflict, "requeue_of_finished_forbidden", id, job.State)
	case job.ArrayMaster():
		return core.Refuse(core.Conflict, "requeue_of_unstarted", id, job.State)
	case e.payload(job.PayloadID()) == nil || e.payload(job.PayloadID()).discarded():
		return core.Refuse(core.Conflict, "requeue_without_script", id, job.State)
	}
	spec := *job.Spec
	if _, err := e.admitted(&spec); err != nil {
		return err
	}
	if limit := e.account.lacks(e.queuedOf(job)); limit != nil {
		return core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
	}
	return nil
}

// revive makes a staged record of a finished job pending again. The history keeps its end as an earlier attempt.
func (e *entry) revive(job *core.Job, held core.Hold, by string) {
	ended := &attempt{*job}
	ended.RequeuedBy = by
	e.putAttempt(ended)
	payload := e.editPayload(job.PayloadID())
	if payload == nil { // that of a component is not kept
		payload = e.addPayload(job, new(holdPayload()))
	}
	payload.unfinished, payload.retired = payload.unfinished+1, 0
	backoff := e.backoffAfter(job, job.EndedAt)
	*job = core.Job{
		ID: job.ID, Spec: job.Spec, State: core.JobPending, Priority: job.Priority, Attempt: job.Attempt,
		ArrayID: job.ArrayID, ArrayIndex: job.ArrayIndex, SubmittedAt: job.SubmittedAt, ModifyIndex: job.ModifyIndex,
		ArrayFailed: job.ArrayFailed, Interactive: job.Interactive,
	}
	e.noteComponent(job)
	leaveMagneticReservation(job, job.Spec.On().Reservation)
	job.SetPause(core.Pause{Backoff: backoff})
	if origin := job.Spec.From(); origin.Attached { // its client has exited
		spec := *job.Spec
		origin.Attached = false
		spec.Origin, job.Spec = &origin, &spec
	}
	e.account.take(e.queuedOf(job))
	e.forgetFailures()
	if job.Attempt == 0 { // its dependencies may never have been met
		if job.Awaits = e.awaits(job.Spec); job.Awaits != nil {
			e.dependent = append(e.dependent, job.ID)
		}
	}
	e.tell(job)
	if held != core.NotHeld {
		e.hold(job, held, by)
	}
}
