package restore

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// noteSavedSuspensions sets core.Pause.UntilSave, since an attempt may end as of the save after further suspensions.
func (e *entry) noteSavedSuspensions(savedAt time.Time) {
	for _, saved := range slices.Collect(e.Tables.Jobs.In(db.PhaseAllocated)) {
		pause := saved.Paused()
		pause.UntilSave = pause.Earlier
		if !pause.Since.IsZero() {
			pause.UntilSave += e.Usage.Between(pause.Since, savedAt)
		}
		if pause.UntilSave != saved.Paused().UntilSave {
			e.EditJob(saved.ID).SetPause(pause)
		}
	}
	e.Flush()
}

// correctSuspension takes in what a node recalls of a saved attempt. If that is suspended, it resumes once its CPUs are free.
func (e *entry) correctSuspension(s core.RecalledSuspension) {
	e.Step()
	saved := e.Job(s.Job)
	lacksResult := saved != nil && (db.HasProcesses(saved) || lifecycle.StoppedByNodeFailure(saved))
	if !lacksResult || saved.Attempt != s.Attempt {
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
	if !pause.Since.IsZero() {
		pause.Since = e.At
	}
	job.SetPause(pause)
	e.Usage.CorrectRunTime(job, job.Ran(e.At)-before)
}
