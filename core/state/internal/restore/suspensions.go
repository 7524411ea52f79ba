package restore

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// correctSuspension takes in what a node recalls of a saved attempt. If that is suspended, it resumes once its CPUs are free.
func (e *entry) correctSuspension(s core.RecalledSuspension) {
	e.Step()
	if job := e.Job(s.Job); job == nil || job.Attempt != s.Attempt || !db.HasProcesses(job) {
		return
	}
	job := e.EditJob(s.Job)
	e.setSuspendedTime(job, s.Total)
	if job.State == core.JobSuspended {
		job.Held = core.NotHeld
	}
}

// takeSuspensions gives a staged record the suspensions in the record of its end.
func (e *entry) takeSuspensions(job, ended *core.Job) {
	if e.Has(feature.RebuildRecords) && db.HasProcesses(job) {
		e.setSuspendedTime(job, ended.EndedAt.Sub(ended.StartedAt)-ended.Ran(ended.EndedAt))
	}
}

// setSuspendedTime gives a staged record and its bill the run time that it has had.
func (e *entry) setSuspendedTime(job *core.Job, total time.Duration) {
	before, pause := job.Ran(e.At), job.Paused()
	pause.Earlier = min(max(total, 0), e.At.Sub(job.StartedAt))
	if job.State == core.JobSuspended {
		pause.Since = e.At
	}
	job.SetPause(pause)

	running := *job
	running.Pause = nil
	more := job.Ran(e.At) - before
	if more < 0 {
		e.Usage.Refund(job, usage.Billed(&running), e.At.Add(more), e.At)
	} else if e.Billing {
		cost := e.Usage.CostBetween(job, usage.Billed(&running), e.At.Add(-more), e.At)
		e.Usage.EditBill(e.Rules.Payer(job.Spec)).Cost += cost
	}
}
