package restore

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// correctSuspension corrects a saved attempt with all its components, because they are suspended together.
func (e *entry) correctSuspension(s core.RecalledSuspension) {
	e.Step()
	job := e.Job(s.Job)
	if job == nil || job.Attempt != s.Attempt || !db.HasProcesses(job) {
		return
	}
	for _, id := range e.Jobs.WithComponents(job) {
		e.setSuspendedTime(e.EditJob(id), s.Total)
	}
}

// setSuspendedTime gives a staged record and its bill the run time that it has had. If it is suspended, it resumes once
// its CPUs are free.
func (e *entry) setSuspendedTime(job *core.Job, total time.Duration) {
	before, pause := job.Ran(e.At), job.Paused()
	pause.Earlier = min(max(total, 0), e.At.Sub(job.StartedAt))
	if job.State == core.JobSuspended {
		pause.Since, job.Held = e.At, core.NotHeld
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
