package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// cancelJobs ends jobs, whatever they are doing.
func (e *entry) cancelJobs(c core.CancelJobs) (core.Controlled, error) {
	by := shorten(c.By, core.MaxNameBytes)
	return e.controlJobs(c.JobSelection, by, control{
		refuse: func(*core.Job) error { return nil },
		whole:  func(job *core.Job) bool { return job.State == core.JobPending },
		change: func(job *core.Job) bool { return e.cancel(job, by) },
	})
}

// cancel ends one record: at once what is pending, which for an array means all that has
// not started, as one record that keeps listing it; what runs, when its agent reports
// the end. A record that has its result stays as it is, unless it was to be queued again.
func (e *entry) cancel(job *core.Job, by string) bool {
	if e.has(feature.Ends) && job.Spec.On().HetOffset > 0 && requeuing(job, e.level, e.job) {
		e.cancel(e.job(job.HetLeader()), by) // as for a pending job: the requeue would start the component again
	}
	switch {
	case job.State == core.JobPending:
		job = e.editJob(job.ID)
		job.CancelledBy = by
		e.endAttempt(job, decided(core.JobCancelled, core.ReasonNone, core.Message{}))
	case job.State == core.JobRunning, job.State == core.JobSuspended:
		job = e.editJob(job.ID)
		e.transition(job, core.JobCompleting)
		job.CancelledBy = by
	case job.EndHeld(): // it has exited, and keeps its result
		e.closeEnd(job.ID)
	case job.State == core.JobCompleting && (job.RequeuedBy != "" || e.has(feature.Ends) && job.Result == 0 && job.CancelledBy == ""):
		job = e.editJob(job.ID)
		job.CancelledBy, job.RequeuedBy = by, ""
	default:
		return false
	}
	return true
}

// cancelUnsatisfiable ends a staged record whose dependencies can never be met.
func (e *entry) cancelUnsatisfiable(job *core.Job, reason core.Reason, why core.Message) {
	e.endAttempt(job, decided(core.JobCancelled, reason, why))
}
