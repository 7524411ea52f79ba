package queue

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Cancel ends jobs, whatever they are doing.
func (q *Queue) Cancel(c core.CancelJobs) (core.Controlled, error) {
	by := db.Shorten(c.By, core.MaxNameBytes)
	done, err := q.controlJobs(c.JobSelection, by, control{
		refuse: func(*core.Job) error { return nil },
		whole:  func(job *core.Job) bool { return job.State == core.JobPending },
		change: func(job *core.Job) bool { return q.Jobs.Cancel(job, by) },
		ends:   true,
	})
	if err == nil && q.Has(feature.ImportLeases) {
		q.cancelExternal(&c.JobSelection, by, &done)
	}
	return done, err
}

// Requeue has running jobs ended and queued again, and finished ones queued at once.
func (q *Queue) Requeue(c core.RequeueJobs) (core.Controlled, error) {
	by := db.Shorten(c.By, core.MaxNameBytes)
	finished := false // whether the finished records of the current reference are meant
	return q.controlJobs(c.JobSelection, by, control{
		begin: func(_ core.JobRef, first *core.Job, active bool) {
			finished = c.Finished && !(active && q.Rules.RequeuesOnlyRunning(first.Spec.Partition))
		},
		whole:   always,
		revives: true,
		refuse: func(job *core.Job) error {
			if job.Spec.On().HetOffset > 0 && len(c.Refs) > 0 { // it follows its leader
				return refusePart(job)
			}
			if finished && job.State.Terminal() {
				return q.refuseRevival(job)
			}
			return refuseRequeue(job)
		},
		change: func(job *core.Job) bool {
			job = q.EditJob(job.ID)
			if job.State.Terminal() {
				q.Jobs.Revive(job, c.Hold, by)
				return true
			}
			if job.State != core.JobCompleting {
				q.Jobs.Transition(job, core.JobCompleting)
			}
			job.RequeuedBy = by
			pause := job.Paused()
			pause.PreemptedBy = 0
			job.SetPause(pause)
			job.Held = max(job.Held, c.Hold)
			q.Jobs.CloseEnd(job.ID)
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

// refuseRevival returns why a finished job cannot be requeued, or nil.
func (q *Queue) refuseRevival(job *core.Job) error {
	switch id := job.DisplayID(); {
	case job.Interactive:
		return core.Refuse(core.Conflict, "requeue_of_allocation", id, job.State)
	case job.Spec.NoRequeue:
		return core.Refuse(core.Conflict, "requeue_of_finished_forbidden", id, job.State)
	case job.ArrayMaster(): // below feature.Backlog
		return core.Refuse(core.Conflict, "requeue_of_unstarted", id, job.State)
	case q.Payload(job.PayloadID()) == nil || q.Payload(job.PayloadID()).Discarded():
		return core.Refuse(core.Conflict, "requeue_without_script", id, job.State)
	}
	spec := *job.Spec
	if _, err := q.admit(&spec); err != nil {
		return err
	}
	if limit := q.Counter.Exceeded(q.Usage.QueuedOf(job)); limit != nil {
		return core.Refuse(core.Exhausted, "submit_limit_reached", limit.Verdict().Coded)
	}
	return nil
}

// Suspend stops running jobs until an operator resumes them. One that is suspended because
// it was preempted for another then stays so when that is over.
func (q *Queue) Suspend(c core.SuspendJobs) (core.Controlled, error) {
	by := db.Shorten(c.By, core.MaxNameBytes)
	return q.controlJobs(c.JobSelection, by, control{
		whole: always,
		refuse: func(job *core.Job) error {
			if job.State == core.JobRunning || job.State == core.JobSuspended {
				return onlyOperators(&c.JobSelection)
			}
			return core.Refuse(core.Conflict, "suspend_not_running", job.DisplayID(), job.State)
		},
		change: func(job *core.Job) bool {
			if job.Held != core.NotHeld {
				return false
			}
			for _, id := range q.Jobs.WithComponents(job) {
				job := q.EditJob(id)
				if job.State == core.JobRunning {
					q.Jobs.Suspend(job)
				}
				job.Held = core.HeldByOperator
				q.Explain(job, job.Reason, core.NewMessage("suspended", by))
			}
			return true
		},
	})
}

// Resume lets suspended jobs run on. Those whose CPUs others have wait for them.
func (q *Queue) Resume(c core.ResumeJobs) (core.Controlled, error) {
	return q.controlJobs(c.JobSelection, c.By, control{
		whole: always,
		refuse: func(job *core.Job) error {
			if job.State != core.JobSuspended {
				return core.Refuse(core.Conflict, "resume_not_suspended", job.DisplayID(), job.State)
			}
			return onlyOperators(&c.JobSelection)
		},
		change: func(job *core.Job) bool {
			if job.Held == core.NotHeld {
				return false
			}
			for _, id := range q.Jobs.WithComponents(job) {
				job := q.EditJob(id)
				job.Held = core.NotHeld
				q.Explain(job, job.Reason, core.NewMessage("resume_pending"))
			}
			return true // ResumeSuspended does the rest
		},
	})
}

// onlyOperators refuses what would let users keep the memory of nodes from others while
// their jobs do nothing.
func onlyOperators(s *core.JobSelection) error {
	if s.Owner == nil {
		return nil
	}
	return core.Refuse(core.Denied, "suspend_needs_operator")
}
