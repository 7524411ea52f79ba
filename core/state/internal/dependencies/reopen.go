package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// ReopenAll has the dependencies of unstarted jobs evaluated again if they name a job whose end was corrected.
func (r *Resolver) ReopenAll(corrected []*core.Job) {
	if len(corrected) == 0 {
		return
	}
	r.Flush()
	if !r.Has(feature.Backlog) {
		r.reopenAtOnce(corrected)
		return
	}
	for _, on := range corrected {
		for _, id := range []core.JobID{on.ID, on.PayloadID()} {
			if r.Tables.Jobs.HasWaiters(id, db.ByResult, db.ByResult) {
				r.Schedule(db.Task{Kind: db.ReopenDependents, Job: id, Key: uint64(on.ID), NextKey: uint64(db.ByResult)})
			}
		}
	}
}

// AwaitsReopening reports whether the backlog may take back the answer that a job would start on.
func (r *Resolver) AwaitsReopening(job *core.Job) bool {
	return job.Attempt == 0 && slices.ContainsFunc(job.Spec.On().Dependencies, func(d core.Dependency) bool {
		return d.NamesResult() && r.HasTask(db.ReopenDependents, d.On.ID)
	})
}

// reopenAfter reopens a record if a corrected one, which it names by an ID, decides one of its dependencies.
func (r *Resolver) reopenAfter(job *core.Job, named core.JobID, on *core.Job) {
	r.Spend(db.ReadCost * len(job.Spec.On().Dependencies))
	affected := func(d core.Dependency) bool { return d.On.ID == named && dependsOnResult(job, d, on) }
	if on == nil || !slices.ContainsFunc(job.Spec.On().Dependencies, affected) {
		return
	}
	before := job.Awaits
	job = r.EditJob(job.ID)
	r.reopen(job)
	if !job.ArrayMaster() || job.Awaits == before {
		return
	}
	follows := func(d core.Dependency) bool { return d.Kind == core.AfterCorr && d.On.ID == named }
	switch {
	case !slices.ContainsFunc(job.Spec.On().Dependencies, follows):
		r.keepOtherAnswers(job, before, core.IndexSet{})
	case on.ArrayID != 0:
		r.keepOtherAnswers(job, before, core.FoldIndices([]uint32{on.ArrayIndex}))
	}
}

// keepOtherAnswers gives the reopened record of an array the answers that it had for the elements whose counterparts
// were not corrected. Those may be forgotten.
func (r *Resolver) keepOtherAnswers(job *core.Job, before *core.Awaits, corrected core.IndexSet) {
	next := job.Awaits
	hasAnswers := before != nil && (before.HasReady() || !before.Doomed.Empty() || slices.ContainsFunc(before.List, isAfterCorr))
	if !hasAnswers {
		wasMet := !job.Spec.On().AnyOf && (before == nil || !before.Never)
		if wasMet && slices.ContainsFunc(next.List, isAfterCorr) {
			next.Ready = job.ArrayPending.Minus(corrected)
		}
		return
	}
	next.Ready, next.Doomed = before.Ready.Minus(corrected), before.Doomed.Minus(corrected)
	if !slices.ContainsFunc(next.List, isAfterCorr) { // the arrays are forgotten, but their answers hold
		for _, a := range r.Initial(job.Spec).List {
			a.Compared = true
			if isAfterCorr(a) {
				next.List = append(next.List, a)
			}
		}
	}
	for i := range next.List {
		a := &next.List[i]
		same := func(old core.Awaited) bool { return isAfterCorr(old) && old.On.ID == a.On.ID }
		if at := slices.IndexFunc(before.List, same); at >= 0 && isAfterCorr(*a) {
			a.Passed = before.List[at].Passed.Minus(corrected)
		}
	}
}

// dependsOnResult reports whether the final state of on decides a dependency that names it or its array.
func dependsOnResult(job *core.Job, d core.Dependency, on *core.Job) bool {
	switch {
	case d.Kind == core.AfterCorr && job.ArrayID != 0 && on.ArrayID != 0:
		return covers(job, on.ArrayIndex)
	case d.Kind == core.AfterOK, d.Kind == core.AfterNotOK, d.Kind == core.AfterCorr:
		return d.On.Index == nil || covers(on, *d.On.Index)
	}
	return false
}

// reopen gives a staged record all its dependencies back. Those on forgotten jobs keep their outcome.
func (r *Resolver) reopen(job *core.Job) {
	forgotten := func(a core.Awaited) bool {
		ref := a.On
		if a.Kind == core.AfterCorr && job.ArrayID != 0 && !job.ArrayMaster() && r.Tables.Jobs.IsArray(ref.ID) {
			ref.Index = &job.ArrayIndex
		}
		_, err := r.Tables.Jobs.ResolveFirst(ref)
		return a.Kind != core.Singleton && err != nil
	}
	list := r.Initial(job.Spec).List
	if job.Awaits == nil && job.Spec.On().AnyOf && slices.ContainsFunc(list, forgotten) {
		return // a forgotten job may be the one that has released it
	}
	list = slices.DeleteFunc(list, forgotten)
	if job.Awaits != nil {
		for _, undecided := range job.Awaits.List {
			if forgotten(undecided) {
				list = append(list, undecided)
			}
		}
	}
	job.Awaits = &core.Awaits{List: list}
	r.ToReview = append(r.ToReview, job.ID)
}
