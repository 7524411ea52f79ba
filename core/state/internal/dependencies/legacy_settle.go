package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Below feature.Backlog, an entry tells every dependent of each event, and each element with an answer gets a record.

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
	for _, waiting := range dependents {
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
	r.evaluateAll(job, func(a core.Awaited) (core.Awaited, outcome) { return r.evaluateNow(job, a) })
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

// splitCorrespondingExternal gives those elements of an array records of their own whose counterparts have ended in the other system.
func (r *Resolver) splitCorrespondingExternal(id core.JobID, x *core.ExternalJob) {
	if !x.Array {
		return
	}
	for index := range r.Job(id).ArrayPending.All() {
		if x.Completed.Contains(index) || x.Failed.Contains(index) {
			r.TakeElement(id, index)
		}
	}
}

// reviewAfterExternal has the jobs reviewed that wait for one of the other system, whose record was old.
func (r *Resolver) reviewAfterExternal(id core.JobID, old *core.ExternalJob) {
	for _, job := range r.Tables.Jobs.AwaitingAnyPart(id) {
		r.Step()
		r.ToReview = append(r.ToReview, job.ID)
	}
	if old.Unfinished() {
		r.ToReview = append(r.ToReview, r.waitingOfName(namesakeOf(old), map[jobName][]core.JobID{})...)
	}
}

// reopenAtOnce is ReopenAll below feature.Backlog.
func (r *Resolver) reopenAtOnce(corrected []*core.Job) {
	byID := map[core.JobID][]*core.Job{}
	for _, on := range corrected {
		byID[on.ID] = append(byID[on.ID], on)
		if on.ArrayID != 0 && on.ArrayID != on.ID {
			byID[on.ArrayID] = append(byID[on.ArrayID], on)
		}
	}
	for job := range r.Tables.Jobs.In(db.PhasePending) {
		r.Step()
		affected := func(d core.Dependency) bool {
			return slices.ContainsFunc(byID[d.On.ID], func(on *core.Job) bool { return dependsOnResult(job, d, on) })
		}
		if job.Attempt == 0 && slices.ContainsFunc(job.Spec.On().Dependencies, affected) {
			r.reopen(r.EditJob(job.ID))
		}
	}
	r.failures = nil
}
