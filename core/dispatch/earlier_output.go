package dispatch

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// truncateVariable is in the environment of a job that was submitted with --open-mode=truncate.
	truncateVariable = "SLURM_OPEN_MODE=t"

	// recurringOutputs is how many earlier outputs the entry of a job table keeps, which runs again for ever.
	recurringOutputs = 10
)

// earlierOutput says what an attempt does with the output files of the one before. It returns nil for a first attempt,
// and for a job with an --open-mode.
func earlierOutput(view *state.View, job *core.Job, payload *core.Payload) *wire.EarlierOutput {
	if job.Attempt <= 1 || job.Spec.On().Append || slices.Contains(payload.Environment, truncateVariable) {
		return nil
	}
	earlier := &wire.EarlierOutput{Attempt: job.Attempt - 1}
	if earlier.Attempt > recurringOutputs && view.Recurs(job) {
		earlier.ExpiredAttempt = earlier.Attempt - recurringOutputs
	}
	for _, name := range []string{job.Spec.Output, job.Spec.Error} {
		path := pattern.JobFile(name, job, job.BatchHost())
		if name != "" && !pattern.NamesOneJob(name, job) && isShared(view, job, name, path) {
			earlier.Shared = append(earlier.Shared, path)
		}
	}
	return earlier
}

// isShared reports whether another job has written to one of a job's files since its last attempt began. Of finished
// jobs it knows those that the state still has. The node finds out whether the file is another user's.
func isShared(view *state.View, job *core.Job, name, path string) bool {
	if job.ArrayID != 0 { // without a search, since all its elements may be requeued at once
		sibling := *job
		sibling.ArrayIndex++
		return pattern.JobFile(name, &sibling, job.BatchHost()) == path
	}
	writes := func(other *core.Job) bool {
		if other.ID == job.ID || other.Spec.UID != job.Spec.UID || other.StartedAt.IsZero() || other.WholeID() == job.WholeID() {
			return false
		}
		return pattern.StreamFile(other, false) == path || pattern.StreamFile(other, true) == path
	}
	for other := range view.Allocated() {
		if writes(other) {
			return true
		}
	}
	began := job.StartedAt
	for attempt := range view.AttemptsEndedSince(0) {
		if attempt.ID == job.ID {
			began = attempt.StartedAt
		}
	}
	for other := range view.Terminal() {
		if other.EndedAt.After(began) && writes(other) {
			return true
		}
	}
	return false
}
