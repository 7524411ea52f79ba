package dependencies

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// ReopenAll has the dependencies of unstarted jobs evaluated again if they name a job whose end was corrected.
// No index has the jobs whose dependencies are decided, so it reads the whole queue.
func (r *Resolver) ReopenAll(corrected []*core.Job) {
	if len(corrected) == 0 {
		return
	}
	r.Flush()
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
