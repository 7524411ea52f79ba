package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Settle looks at what follows from the entry for those who wait, and at what
// follows from that. Nothing may be staged.
func (r *Resolver) Settle() {
	for len(r.ToReview)+len(r.StartedOrEnded) > 0 {
		dependent, happened := r.ToReview, r.StartedOrEnded
		r.ToReview, r.StartedOrEnded, r.failures = nil, nil, nil
		for _, id := range dependent {
			r.review(id)
		}
		told, named := map[arrayStatus]bool{}, map[jobName][]core.JobID{}
		for _, id := range happened {
			on := r.Job(id)
			if on == nil {
				continue // forgotten as well
			}
			r.notifyDependents(on, told)
			if on.State.Terminal() {
				for _, waiting := range r.waitingOfName(on, named) {
					r.review(waiting)
				}
			}
		}
		r.Flush()
	}
}

// arrayStatus is all that a dependency on the end of a whole array learns from one of its elements.
type arrayStatus struct {
	array        core.JobID
	failed, over bool
}

// notifyDependents has the jobs that wait for a record reconsider. told has the news that this round has already given
// to all jobs that wait for an array. Nothing is flushed within a round, so those stay the same jobs.
func (r *Resolver) notifyDependents(on *core.Job, told map[arrayStatus]bool) {
	var news arrayStatus
	if on.ArrayID != 0 && !on.ArrayMaster() {
		payload := r.Payload(on.ArrayID)
		news = arrayStatus{on.ArrayID, db.Failed(on), payload == nil || payload.Unfinished == 0}
	}
	dependents := r.Tables.Jobs.Awaiting(on)
	if told[news] {
		dependents = r.Tables.Jobs.AwaitingElement(on)
	}
	needsElement := func(a core.Awaited) bool {
		return a.On.ID == on.ArrayID && (a.On.Index != nil || a.Kind == core.After || a.Kind == core.AfterCorr)
	}
	enough := news.array != 0
	for _, waiting := range slices.Collect(dependents) {
		r.reviewAfter(waiting.ID, on)
		enough = enough && !slices.ContainsFunc(waiting.Awaits.List, needsElement)
	}
	if enough {
		told[news] = true
	}
}

// jobName is what a singleton dependency compares.
type jobName struct {
	uid  uint32
	name string
}

// waitingOfName returns those records of NextOfName that have dependencies. known caches them for one round.
func (r *Resolver) waitingOfName(job *core.Job, known map[jobName][]core.JobID) []core.JobID {
	key := jobName{job.Spec.UID, job.Spec.Name}
	ids, found := known[key]
	if !found {
		for _, next := range r.Tables.Jobs.NextOfName(job) {
			if next.Awaits != nil {
				ids = append(ids, next.ID)
			}
		}
		known[key] = ids
	}
	return ids
}

// review looks at everything that a record awaits.
func (r *Resolver) review(id core.JobID) {
	if !r.undecided(id) {
		return
	}
	for _, awaited := range r.Job(id).Awaits.List {
		if awaited.Kind != core.AfterCorr || !r.Job(id).ArrayMaster() {
			continue
		}
		for on := range r.Tables.Jobs.OfArray(awaited.On.ID) {
			r.splitCorresponding(id, r.Job(on.ID))
		}
		r.splitCorrespondingExternal(id, r.External(awaited.On.ID))
	}
	if !r.undecided(id) {
		return
	}
	job := r.EditJob(id)
	r.evaluateAll(job, func(a core.Awaited) (core.Awaited, outcome) {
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
	})
}

// reviewAfter looks at what a record awaits of another, which has changed.
func (r *Resolver) reviewAfter(id core.JobID, on *core.Job) {
	r.splitCorresponding(id, on)
	if !r.undecided(id) {
		return
	}
	job := r.EditJob(id)
	r.evaluateAll(job, func(a core.Awaited) (core.Awaited, outcome) {
		if a.On.ID != on.PayloadID() || a.On.Index != nil && !covers(on, *a.On.Index) {
			return a, open
		}
		return r.evaluate(job, a, on)
	})
}

// undecided reports whether a record still waits for what others do.
func (r *Resolver) undecided(id core.JobID) bool {
	job := r.Job(id)
	return job != nil && job.State == core.JobPending && job.Awaits != nil && !job.Awaits.Never
}

// splitCorresponding gives those elements of an array records of their own whose counterparts are
// over, and evaluates them.
func (r *Resolver) splitCorresponding(id core.JobID, on *core.Job) {
	if !r.undecided(id) || !on.State.Terminal() || on.ArrayID == 0 {
		return
	}
	about := func(a core.Awaited) bool {
		return a.Kind == core.AfterCorr && a.On.ID == on.ArrayID && a.On.Index == nil
	}
	if !r.Job(id).ArrayMaster() || !slices.ContainsFunc(r.Job(id).Awaits.List, about) {
		return
	}
	var ready []uint32
	if pending := r.Job(id).ArrayPending; on.ArrayMaster() {
		ready = slices.DeleteFunc(slices.Collect(pending.All()), func(index uint32) bool { return !covers(on, index) })
	} else if pending.Contains(on.ArrayIndex) {
		ready = append(ready, on.ArrayIndex)
	}
	for _, index := range ready {
		element := r.TakeElement(id, index)
		r.evaluateAll(element, func(a core.Awaited) (core.Awaited, outcome) {
			if !about(a) {
				return a, open
			}
			return r.evaluate(element, a, on)
		})
	}
}

// evaluateAll evaluates each of what a staged record awaits, and draws the conclusion.
func (r *Resolver) evaluateAll(job *core.Job, judge func(core.Awaited) (core.Awaited, outcome)) {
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
		job.Awaits = nil
		r.NoteRelease(job)
	case len(lost) > 0 && (!anyOf || len(left) == 0):
		job.Awaits = &core.Awaits{List: lost, Never: true}
	default:
		job.Awaits = &core.Awaits{List: left}
	}
	r.SetPendingReason(job)
	if job.Awaits != nil && job.Awaits.Never && job.Spec.On().EndIfInvalid {
		reason, why := job.Awaits.Why()
		r.Jobs.CancelUnsatisfiable(job, reason, why)
	}
}

// SetPendingReason notes why a staged record that is pending waits, as far as the state knows. What
// else there is the scheduler says.
func (r *Resolver) SetPendingReason(job *core.Job) {
	switch {
	case job.Held != core.NotHeld:
	case job.Awaits != nil:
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
