package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// With aftercorr, each element of an array has an answer of its own. The array's record keeps those as sets of indices,
// and its ready elements start from there. So a chain of large arrays stays a few records, however far the first is ahead.

// An element that can never start gets a record, so that its owner sees that, unless its array or its user then has
// more such records than this. The others get their answer when no other element is left.
const (
	maxDoomedOfArray = 100
	maxDoomedOfUser  = 10_000
)

func isAfterCorr(a core.Awaited) bool { return a.Kind == core.AfterCorr && a.On.Index == nil }

// evaluateCorresponding evaluates aftercorr for a record of an array.
func (r *Resolver) evaluateCorresponding(job *core.Job, a core.Awaited) (core.Awaited, outcome) {
	switch elements := db.Elements(job); {
	case job.Awaits.Ready.Len() == elements:
		return a, met
	case job.Awaits.Doomed.Len() == elements:
		return a, never
	case job.ArrayMaster():
		return a, open
	case a.Passed.Empty():
		return r.evaluateNow(job, a)
	case job.Spec.On().AnyOf:
		return a, never
	}
	return a, met
}

// keepElementAnswers completes the conclusion about a record, which may be nil. A late result can undo Never.
func keepElementAnswers(job *core.Job, next *core.Awaits) {
	if next != nil && job.ArrayMaster() && (next.Never || slices.ContainsFunc(next.List, isAfterCorr)) {
		next.Ready, next.Doomed = job.Awaits.Ready, job.Awaits.Doomed
	}
}

// splitDoomed takes elements that can never start out of their array's record: a few, or all if they are to be ended.
func (r *Resolver) splitDoomed(id core.JobID) {
	job := r.Job(id)
	if !r.undecided(id) || !job.ArrayMaster() || job.Awaits.Doomed.Empty() {
		return
	}
	if job.Spec.On().EndIfInvalid {
		r.endDoomed(job)
		return
	}
	doomed, jobs := int(job.Awaits.Doomed.Len()), r.Tables.Jobs
	if int(jobs.Array(id).Unstarted)+doomed <= maxDoomedOfArray && jobs.UnstartedElements(job.Spec.UID)+doomed <= maxDoomedOfUser {
		r.TakeElements(id, job.Awaits.Doomed)
	}
}

// endDoomed cancels the elements of an array's record that can never start.
func (r *Resolver) endDoomed(job *core.Job) {
	isOther := func(a core.Awaited) bool { return !isAfterCorr(a) }
	doomed, list := job.Awaits.Doomed, job.Awaits.List
	switch {
	case job.Spec.On().AnyOf && slices.ContainsFunc(list, isOther): // that one may still be met
	case db.MayBePart(job, doomed):
		lost := slices.DeleteFunc(slices.Clone(list), isOther)
		for i := range lost {
			lost[i].Passed = core.IndexSet{}
		}
		r.setAwaits(r.TakePart(job.ID, doomed), &core.Awaits{List: lost, Never: true})
	default:
		r.TakeElements(job.ID, doomed)
	}
}

// compareNew calls compareAll for the dependencies that an array's record has just got. It returns false if the entry
// had no room for all.
func (r *Resolver) compareNew(id core.JobID) bool {
	isNew := func(a core.Awaited) bool { return isAfterCorr(a) && !a.Compared }
	for first := true; ; first = false {
		list := r.Job(id).Awaits.List
		at := slices.IndexFunc(list, isNew)
		if at < 0 || (!first && r.Exhausted()) {
			return at < 0
		}
		r.compareAll(id, list[at].On.ID)
	}
}

// compareOne takes the end of one element into the record of an array that follows it.
func (r *Resolver) compareOne(job, on *core.Job) {
	if on == nil || !on.State.Terminal() || !job.ArrayPending.Contains(on.ArrayIndex) { // it may have been requeued since
		return
	}
	index := core.FoldIndices([]uint32{on.ArrayIndex})
	if unanswered(job, on.ArrayID, index).Empty() {
		return
	}
	if db.Failed(on) {
		r.noteAnswers(r.EditJob(job.ID), on.ArrayID, core.IndexSet{}, index)
	} else {
		r.noteAnswers(r.EditJob(job.ID), on.ArrayID, index, core.IndexSet{})
	}
	r.ToReview = append(r.ToReview, job.ID)
}

// compareAll takes all that has ended of another job into the record of an array that follows it.
func (r *Resolver) compareAll(id, other core.JobID) {
	job := r.EditJob(id)
	var succeeded, failed core.IndexSet
	r.Spend(db.ReadCost * int(job.ArrayPending.Len()) / db.IndicesPerRead)
	switch summary, x := r.Tables.Jobs.Array(other), r.External(other); {
	case summary.Records == 0 && !x.Array: // it is no array, so all elements have one answer
		afterOK := core.Awaited{Dependency: core.Dependency{Kind: core.AfterOK, On: core.JobRef{ID: other}}}
		if _, result := r.evaluateNow(job, afterOK); result == met {
			succeeded = unanswered(job, other, job.ArrayPending)
		} else if result == never {
			failed = unanswered(job, other, job.ArrayPending)
		}
	case summary.Ended > 0 || !x.Completed.Empty() || !x.Failed.Empty():
		succeeded, failed = r.outcomesOf(other, unanswered(job, other, job.ArrayPending))
	}
	r.noteAnswers(job, other, succeeded, failed)
	for i := range job.Awaits.List { // noteAnswers has copied the list
		if a := &job.Awaits.List[i]; isAfterCorr(*a) && a.On.ID == other {
			a.Compared = true
		}
	}
}

// unanswered returns those of some elements that still wait for their counterparts in another job.
func unanswered(job *core.Job, other core.JobID, indices core.IndexSet) core.IndexSet {
	at := slices.IndexFunc(job.Awaits.List, func(a core.Awaited) bool { return isAfterCorr(a) && a.On.ID == other })
	return indices.Minus(job.Awaits.Ready).Minus(job.Awaits.Doomed).Minus(job.Awaits.List[at].Passed)
}

// outcomesOf returns which of some elements of an array have succeeded, and which have failed. As in Slurm, one that the
// array lacks has the outcome of the whole array.
func (r *Resolver) outcomesOf(array core.JobID, indices core.IndexSet) (succeeded, failed core.IndexSet) {
	var good, bad, open []uint32
	for _, span := range indices.Ranges() {
		r.Spend(db.ReadCost)
		for on := range r.Tables.Jobs.ElementsBetween(array, span.First, span.Last) {
			r.Spend(db.ReadCost)
			switch {
			case !on.State.Terminal():
				open = append(open, on.ArrayIndex)
			case db.Failed(on):
				bad = append(bad, on.ArrayIndex)
			default:
				good = append(good, on.ArrayIndex)
			}
		}
	}
	for part := range r.Tables.Jobs.PartsOf(array) {
		r.Spend(db.CheckCost)
		bad = slices.AppendSeq(bad, part.ArrayPending.Intersect(indices).All())
	}
	succeeded, failed = core.FoldIndices(good), core.FoldIndices(bad)
	unfinished := core.FoldIndices(open)
	if master := r.Job(array); master != nil && master.State.Terminal() {
		failed = failed.Union(master.ArrayPending)
	} else if master != nil {
		unfinished = unfinished.Union(master.ArrayPending)
	}

	// The elements that this cluster does not have.
	x, rest := r.External(array), indices.Minus(succeeded).Minus(failed).Minus(unfinished)
	rest = rest.Minus(x.Pending).Minus(x.Running)
	failed, rest = failed.Union(rest.Intersect(x.Failed)), rest.Minus(x.Failed)
	succeeded, rest = succeeded.Union(rest.Intersect(x.Completed)), rest.Minus(x.Completed)
	if r.isOver(array) && r.anyFailed(array) {
		failed = failed.Union(rest)
	} else if r.isOver(array) {
		succeeded = succeeded.Union(rest)
	}
	return succeeded.Intersect(indices), failed.Intersect(indices)
}

// noteAnswers gives an array's staged record the outcomes of counterparts in another job. One outcome decides an
// element by itself: a failure, or a success if any dependency is enough. The other must come from all.
func (r *Resolver) noteAnswers(job *core.Job, other core.JobID, succeeded, failed core.IndexSet) {
	next := *job.Awaits
	next.List = slices.Clone(next.List)
	r.Spend(db.ReadCost * len(next.List))
	if job.Spec.On().AnyOf {
		next.Ready, next.Doomed = next.Ready.Union(succeeded), next.Doomed.Union(pass(next.List, other, failed))
	} else {
		next.Ready, next.Doomed = next.Ready.Union(pass(next.List, other, succeeded)), next.Doomed.Union(failed)
	}
	released := next.HasReady() && !job.Awaits.HasReady()
	job.Awaits = &next
	if _, known := job.Earliest(); released && known {
		r.NoteRelease(job)
		r.SetPendingReason(job)
	}
}

// pass notes that elements have passed the dependency on one job, and returns those that have now passed all.
func pass(list []core.Awaited, other core.JobID, indices core.IndexSet) core.IndexSet {
	complete := indices
	for _, a := range list {
		if isAfterCorr(a) && a.On.ID != other {
			complete = complete.Intersect(a.Passed)
		}
	}
	if complete.Len() == indices.Len() {
		return complete
	}
	var passed core.IndexSet
	for i := range list {
		if a := &list[i]; isAfterCorr(*a) && a.On.ID == other {
			if passed.Empty() { // else the dependency is repeated
				passed = a.Passed.Union(indices)
			}
			a.Passed = passed
		}
	}
	return complete
}
