package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Dependencies are looked at when an entry is over: by jobs that are new, and by those that
// wait for something that started or ended in it. What is met a record awaits no longer, so
// that it may be forgotten.

// awaitable returns why a job cannot depend on what it names, or nil.
func (e *entry) awaitable(spec *core.JobSpec) error {
	for _, d := range spec.On().Dependencies {
		if d.Kind == core.Singleton {
			continue
		}
		on, err := e.firstReferred(d.On)
		if err == nil && d.Kind == core.AfterCorr && spec.Array != nil && on.ArrayID != 0 && !e.has(feature.ElementDependencies) {
			err = e.corresponds(spec.Array.Indices, on.ArrayID)
		}
		if err != nil {
			return core.Refuse(core.KindOf(err), "dependency_invalid", d, err)
		}
	}
	return nil
}

// firstReferred returns the first record of referred, without listing the others.
func (e *entry) firstReferred(ref core.JobRef) (*core.Job, error) {
	if job := e.job(ref.ID); namesOnly(ref, job) {
		return job, nil
	}
	e.flush()
	return e.firstOrExternal(ref)
}

// corresponds returns which index an array lacks, or nil.
func (e *entry) corresponds(indices core.IndexSet, array core.JobID) error {
	for index := range indices.All() {
		if _, err := e.tables.jobs.resolveElement(array, index); err != nil {
			return err
		}
	}
	return nil
}

// awaits returns what a job has to wait for before anything is known of it, nil if it
// depends on nothing.
func (e *entry) awaits(spec *core.JobSpec) *core.Awaits {
	var list []core.Awaited
	for _, d := range spec.On().Dependencies {
		if d.On.Offset != nil {
			d.On = core.JobRef{ID: d.On.ID + core.JobID(*d.On.Offset)}
		}
		// The number of an element's record, which squeue does not show but agents do, means
		// the element.
		if on := e.job(d.On.ID); on != nil && on.ArrayID != 0 && on.ArrayID != on.ID {
			index := on.ArrayIndex
			d.On = core.JobRef{ID: on.ArrayID, Index: &index}
		}
		if d.Kind == core.AfterCorr && spec.Array != nil && e.has(feature.ElementReview) {
			d.On.Index = nil // as in Slurm, each element has its own counterpart
		}
		list = append(list, core.Awaited{Dependency: d})
	}
	if list == nil {
		return nil
	}
	return &core.Awaits{List: list}
}

// settleDependencies looks at what follows from the entry for those who wait, and at what
// follows from that. Nothing may be staged.
func (e *entry) settleDependencies() {
	for len(e.dependent)+len(e.happened) > 0 {
		dependent, happened := e.dependent, e.happened
		e.dependent, e.happened, e.failures = nil, nil, nil
		for _, id := range dependent {
			e.review(id)
		}
		told, named := map[arrayNews]bool{}, map[jobName][]core.JobID{}
		for _, id := range happened {
			on := e.job(id)
			if on == nil {
				continue // forgotten as well
			}
			e.tellDependents(on, told)
			if on.State.Terminal() {
				for _, waiting := range e.waitingOfName(on, named) {
					e.review(waiting)
				}
			}
		}
		e.flush()
	}
}

// arrayNews is all that a dependency on the end of a whole array learns from one of its elements.
type arrayNews struct {
	array        core.JobID
	failed, over bool
}

// tellDependents has the jobs that wait for a record reconsider. told has the news that this round has already given
// to all jobs that wait for an array. Nothing is flushed within a round, so those stay the same jobs.
func (e *entry) tellDependents(on *core.Job, told map[arrayNews]bool) {
	var news arrayNews
	if on.ArrayID != 0 && !on.ArrayMaster() {
		payload := e.payload(on.ArrayID)
		news = arrayNews{on.ArrayID, failed(on), payload == nil || payload.unfinished == 0}
	}
	dependents := e.tables.jobs.awaiting(on)
	if told[news] {
		dependents = e.tables.jobs.awaitingElement(on)
	}
	needsElement := func(a core.Awaited) bool {
		return a.On.ID == on.ArrayID && (a.On.Index != nil || a.Kind == core.After || a.Kind == core.AfterCorr)
	}
	enough := news.array != 0
	for _, waiting := range slices.Collect(dependents) {
		e.reconsider(waiting.ID, on)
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

// waitingOfName returns those records of nextOfName that have dependencies. known caches them for one round.
func (e *entry) waitingOfName(job *core.Job, known map[jobName][]core.JobID) []core.JobID {
	key := jobName{job.Spec.UID, job.Spec.Name}
	ids, found := known[key]
	if !found {
		for _, next := range e.tables.jobs.nextOfName(job) {
			if next.Awaits != nil {
				ids = append(ids, next.ID)
			}
		}
		known[key] = ids
	}
	return ids
}

// review looks at everything that a record awaits.
func (e *entry) review(id core.JobID) {
	if !e.undecided(id) {
		return
	}
	for _, awaited := range e.job(id).Awaits.List {
		if awaited.Kind != core.AfterCorr || !e.job(id).ArrayMaster() {
			continue
		}
		for on := range e.tables.jobs.ofArray(awaited.On.ID) {
			e.correspond(id, e.job(on.ID))
		}
		e.correspondExternal(id, e.external(awaited.On.ID))
	}
	if !e.undecided(id) {
		return
	}
	job := e.editJob(id)
	e.weigh(job, func(a core.Awaited) (core.Awaited, outcome) {
		if a.Kind == core.Singleton {
			return a, e.judgeName(job)
		}
		ref := a.On
		if e.has(feature.ElementReview) {
			if !a.From.IsZero() {
				return a, open // only the delay is left, and the other job may be forgotten
			}
			if a.Kind == core.AfterCorr && job.ArrayID != 0 && (e.tables.jobs.isArray(ref.ID) || e.external(ref.ID).Array) {
				if job.ArrayMaster() {
					return a, e.judgeUnmatched(job, ref.ID)
				}
				ref.Index = &job.ArrayIndex
				if _, err := e.firstOrExternal(ref); err != nil && e.has(feature.ElementDependencies) {
					return a, e.judgeUnmatched(job, ref.ID)
				}
			}
		}
		on, err := e.firstOrExternal(ref)
		if err != nil {
			return a, never // it was there in this entry, and is forgotten
		}
		if ref.Index == nil && on.ArrayID != 0 && e.anyFailed(on.ArrayID) {
			a = learn(a)
		}
		return e.judge(job, a, on)
	})
}

// reconsider looks at what a record awaits of another, which has changed.
func (e *entry) reconsider(id core.JobID, on *core.Job) {
	e.correspond(id, on)
	if !e.undecided(id) {
		return
	}
	job := e.editJob(id)
	e.weigh(job, func(a core.Awaited) (core.Awaited, outcome) {
		if a.On.ID != on.PayloadID() || a.On.Index != nil && !covers(on, *a.On.Index) {
			return a, open
		}
		return e.judge(job, a, on)
	})
}

// undecided reports whether a record still waits for what others do.
func (e *entry) undecided(id core.JobID) bool {
	job := e.job(id)
	return job != nil && job.State == core.JobPending && job.Awaits != nil && !job.Awaits.Never
}

// correspond gives those elements of an array records of their own whose counterparts are
// over, and judges them.
func (e *entry) correspond(id core.JobID, on *core.Job) {
	if !e.undecided(id) || !on.State.Terminal() || on.ArrayID == 0 {
		return
	}
	about := func(a core.Awaited) bool {
		return a.Kind == core.AfterCorr && a.On.ID == on.ArrayID && a.On.Index == nil
	}
	if !e.job(id).ArrayMaster() || !slices.ContainsFunc(e.job(id).Awaits.List, about) {
		return
	}
	var ready []uint32
	if pending := e.job(id).ArrayPending; on.ArrayMaster() {
		ready = slices.DeleteFunc(slices.Collect(pending.All()), func(index uint32) bool { return !covers(on, index) })
	} else if pending.Contains(on.ArrayIndex) {
		ready = append(ready, on.ArrayIndex)
	}
	for _, index := range ready {
		element := e.takeElement(id, index)
		e.weigh(element, func(a core.Awaited) (core.Awaited, outcome) {
			if !about(a) {
				return a, open
			}
			return e.judge(element, a, on)
		})
	}
}

// weigh judges each of what a staged record awaits, and draws the conclusion.
func (e *entry) weigh(job *core.Job, judge func(core.Awaited) (core.Awaited, outcome)) {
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
		e.noteRelease(job)
	case len(lost) > 0 && (!anyOf || len(left) == 0):
		job.Awaits = &core.Awaits{List: lost, Never: true}
	default:
		job.Awaits = &core.Awaits{List: left}
	}
	e.tell(job)
	if job.Awaits != nil && job.Awaits.Never && job.Spec.On().EndIfInvalid {
		reason, why := job.Awaits.Why()
		e.cancelUnsatisfiable(job, reason, why)
	}
}

// tell notes why a staged record that is pending waits, as far as the state knows. What
// else there is the scheduler says.
func (e *entry) tell(job *core.Job) {
	switch {
	case job.Held != core.NotHeld:
	case job.Awaits != nil:
		reason, why := job.Awaits.Why()
		e.explain(job, reason, why)
	default:
		clearReason(job)
		if at, _ := job.Earliest(); at.After(e.at) {
			reason, why := job.TooEarly()
			e.explain(job, reason, why)
		}
	}
}
