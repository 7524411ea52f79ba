package dependencies

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// checkCounterparts returns which index an array lacks, or nil.
func (r *Resolver) checkCounterparts(indices core.IndexSet, array core.JobID) error {
	for index := range indices.All() {
		if _, err := r.Tables.Jobs.ResolveElement(array, index); err != nil {
			return err
		}
	}
	return nil
}

// LeadsTo reports whether one of the dependencies is on a job, or on one that waits for it.
func (r *Resolver) LeadsTo(list []core.Dependency, job *core.Job, c *core.UpdateJobs, seen map[core.JobID]bool) bool {
	for _, d := range list {
		if r.isUpdated(d.On, job, c) {
			return true
		}
		on := r.Job(d.On.ID)
		if d.On.Index != nil && r.Has(feature.ElementDependencies) {
			on, _ = r.firstReferred(d.On) // nil if it is forgotten
		}
		if on == nil || on.Awaits == nil || seen[on.ID] {
			continue
		}
		seen[on.ID] = true
		if r.LeadsTo(on.Spec.On().Dependencies, job, c, seen) {
			return true
		}
	}
	return false
}
