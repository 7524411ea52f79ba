package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Review evaluates what a record awaits, and writes the record only if an answer has changed. Nothing may be staged.
func (r *Resolver) Review(id core.JobID) {
	if !r.undecided(id) {
		return
	}
	r.Spend(db.CheckCost * len(r.Job(id).Awaits.List))
	if r.Job(id).ArrayMaster() && !r.compareNew(id) {
		r.Schedule(db.Task{Kind: db.ReviewJob, Job: id})
		return
	}
	job := r.Job(id)
	next := conclusion(job, func(a core.Awaited) (core.Awaited, outcome) {
		if isAfterCorr(a) && job.ArrayID != 0 {
			return r.evaluateCorresponding(job, a)
		}
		return r.evaluateNow(job, a)
	})
	keepElementAnswers(job, next)
	if !sameAnswers(job.Awaits, next) || lacksReason(job) {
		r.setAwaits(r.EditJob(id), next)
	}
	r.splitDoomed(id)
}

// sameAnswers reports whether an evaluation has left a record's dependencies as they were.
func sameAnswers(old, next *core.Awaits) bool {
	same := func(a, b core.Awaited) bool {
		return a.Kind == b.Kind && a.From.Equal(b.From) && a.Passed.Len() == b.Passed.Len()
	}
	return next != nil && !next.Never && slices.EqualFunc(old.List, next.List, same)
}

// lacksReason reports whether an array's record waits for its dependencies again, since its last ready element has left.
func lacksReason(job *core.Job) bool {
	_, known := job.Earliest()
	return !known && job.Held == core.NotHeld && job.Reason != core.ReasonDependency
}

// evaluateNow says what the present state means for a dependency of a record.
func (r *Resolver) evaluateNow(job *core.Job, a core.Awaited) (core.Awaited, outcome) {
	if a.Kind == core.Singleton {
		return a, r.evaluateSingleton(job)
	}
	ref := a.On
	if r.Has(feature.ElementReview) {
		if !a.From.IsZero() {
			return a, open // only the delay is left, and the other job may be forgotten
		}
		if a.Kind == core.AfterCorr && job.ArrayID != 0 && (r.Tables.Jobs.IsArray(ref.ID) || r.External(ref.ID).Array) {
			if job.ArrayMaster() {
				return a, r.evaluateUnmatched(job, ref.ID)
			}
			ref.Index = &job.ArrayIndex
			if _, err := r.firstOrExternal(ref); err != nil && r.Has(feature.ElementDependencies) {
				return a, r.evaluateUnmatched(job, ref.ID)
			}
		}
	}
	on, err := r.firstOrExternal(ref)
	if err != nil {
		return a, never // it was there in this entry, and is forgotten
	}
	if ref.Index == nil && on.ArrayID != 0 && r.anyFailed(on.ArrayID) {
		a = afterFailure(a)
	}
	return r.evaluate(job, a, on)
}

// undecided reports whether a record still waits for what others do.
func (r *Resolver) undecided(id core.JobID) bool {
	job := r.Job(id)
	return job != nil && job.State == core.JobPending && job.Awaits != nil && !job.Awaits.Never
}

// evaluateAll evaluates each of what a staged record awaits, and draws the conclusion.
func (r *Resolver) evaluateAll(job *core.Job, judge func(core.Awaited) (core.Awaited, outcome)) {
	r.setAwaits(job, conclusion(job, judge))
}

// conclusion returns what a record still awaits, or nil if its dependencies are met.
func conclusion(job *core.Job, judge func(core.Awaited) (core.Awaited, outcome)) *core.Awaits {
	anyOf, done := job.Spec.On().AnyOf, false
	var left, lost []core.Awaited
	for _, awaited := range job.Awaits.List {
		switch next, result := judge(awaited); result {
		case open:
			left = append(left, next)
		case met:
			done = true
		case never:
			lost = append(lost, awaited)
		}
	}
	switch {
	case anyOf && done, len(left)+len(lost) == 0:
		return nil
	case len(lost) > 0 && (!anyOf || len(left) == 0):
		return &core.Awaits{List: lost, Never: true}
	}
	return &core.Awaits{List: left}
}

// setAwaits gives a staged record the conclusion about its dependencies.
func (r *Resolver) setAwaits(job *core.Job, awaits *core.Awaits) {
	job.Awaits = awaits
	if awaits == nil {
		r.NoteRelease(job)
	}
	r.SetPendingReason(job)
	if awaits != nil && awaits.Never && job.Spec.On().EndIfInvalid {
		reason, why := awaits.Why()
		r.Jobs.CancelUnsatisfiable(job, reason, why)
	}
}

// SetPendingReason notes why a staged record that is pending waits, as far as the state knows. What
// else there is the scheduler says.
func (r *Resolver) SetPendingReason(job *core.Job) {
	switch _, known := job.Earliest(); {
	case job.Held != core.NotHeld:
	case job.Awaits != nil && !(known && job.Awaits.HasReady()):
		reason, why := job.Awaits.Why()
		r.Explain(job, reason, why)
	default:
		db.ClearReason(job)
		if at, _ := job.Earliest(); at.After(r.At) {
			reason, why := job.TooEarly()
			r.Explain(job, reason, why)
		}
	}
}

// NoteRelease restarts the age of a staged record that is pending.
func (r *Resolver) NoteRelease(job *core.Job) {
	if r.Has(feature.ReleaseTimes) {
		old := job.Paused()
		job.SetPause(core.Pause{Released: r.At, Recovery: old.Recovery, Backoff: old.Backoff, Freed: old.Freed, EarlierNodes: old.EarlierNodes})
	}
}
