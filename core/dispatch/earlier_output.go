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
// jobs it knows those that the state still has.
func isShared(view *state.View, job *core.Job, name, path string) bool {
	if job.ArrayID != 0 { // without a search, since all its elements may be requeued at once
		sibling := *job
		sibling.ArrayIndex += 10 // %b has only the last digit
		hasSiblings := job.Spec.Array == nil || job.Spec.Array.Indices.Len() > 1
		return hasSiblings && pattern.JobFile(name, &sibling, job.BatchHost()) == path
	}
	writes := func(other *core.Job) bool {
		hasRun := !other.StartedAt.IsZero() && other.Reason != core.ReasonJobLaunchFailure // as one that may not write there
		if other.ID == job.ID || other.WholeID() == job.WholeID() || !hasRun {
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
