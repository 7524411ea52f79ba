package lifecycle

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Suspend frees the CPUs of a staged record that runs.
func (j *Jobs) Suspend(job *core.Job) {
	j.Transition(job, core.JobSuspended)
	j.Usage.Charge(job, usage.ChargeEnds)
	for _, placement := range job.Placements {
		j.EditNode(placement.Node).Allocated.CPUs -= placement.CPUs
	}
	pause := job.Paused()
	pause.Since, pause.Unbilled = j.At, j.Has(feature.Budgets)
	job.SetPause(pause)
	j.Usage.Charge(job, usage.ChargeStarts)
}

// Resume gives a staged record that is suspended its CPUs back.
func (j *Jobs) Resume(job *core.Job) {
	j.Transition(job, core.JobRunning)
	for _, placement := range job.Placements {
		j.EditNode(placement.Node).Allocated.CPUs += placement.CPUs
	}
	j.Usage.Charge(job, usage.ChargeEnds)
	j.endSuspension(job)
	j.Usage.Charge(job, usage.ChargeStarts)
	db.ClearReason(job)
	pause := job.Paused()
	job.SetPause(core.Pause{
		Earlier: pause.Earlier, UntilSave: pause.UntilSave,
		Released: pause.Released, Backoff: pause.Backoff, Next: pause.Next, EarlierNodes: pause.EarlierNodes,
	})
	j.Reservations.EndWithReservation(job)
}

// endSuspension notes that a staged record is not suspended any more.
func (j *Jobs) endSuspension(job *core.Job) {
	if pause := job.Paused(); !pause.Since.IsZero() {
		pause.Earlier += j.Usage.Between(pause.Since, j.At)
		pause.Since, pause.Unbilled = time.Time{}, false
		job.SetPause(pause)
	}
}
