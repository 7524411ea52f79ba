package dependencies

import (
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// MaxSearched returns how many dependencies Apply follows in search of a cycle. The leader follows the rest before it
// proposes an update. A cycle that both miss only keeps its own jobs pending.
func (r *Resolver) MaxSearched() int { return 1 + r.Budget/(4*db.ReadCost) }

// Ancestors holds the jobs that some dependencies name, and those that these wait for.
type Ancestors struct {
	resolver *Resolver
	whole    map[core.JobID]bool
	elements map[core.JobID][]uint32 // by array

	Searched int // dependencies
}

// AncestorsOf follows dependencies until it has seen so many.
func (r *Resolver) AncestorsOf(list []core.Dependency, most int) *Ancestors {
	r.Flush()
	found := &Ancestors{resolver: r, whole: map[core.JobID]bool{}, elements: map[core.JobID][]uint32{}}
	seen := map[core.JobID]bool{}
	for lists := [][]core.Dependency{list}; len(lists) > 0 && found.Searched < most; lists = lists[1:] {
		for _, d := range lists[0] {
			found.Searched++
			on := r.Job(d.On.ID)
			if d.On.Index == nil {
				found.whole[d.On.ID] = true
			} else {
				found.elements[d.On.ID] = append(found.elements[d.On.ID], *d.On.Index)
				on = r.Tables.Jobs.ElementOutsideParts(d.On.ID, *d.On.Index)
			}
			if on != nil && on.Awaits != nil && !seen[on.ID] {
				seen[on.ID], lists = true, append(lists, on.Spec.On().Dependencies)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(found.elements)) {
		slices.Sort(found.elements[id])
	}
	return found
}

// Include reports whether a record is one of them, or the element of it that an update selects.
func (a *Ancestors) Include(job *core.Job, c *core.UpdateJobs) bool {
	if a.whole[job.ID] || a.whole[job.PayloadID()] {
		return true
	}
	for id := range job.Components() {
		if a.whole[id] {
			return true
		}
	}
	indices := a.elements[job.ArrayID]
	if !job.ArrayMaster() {
		_, found := slices.BinarySearch(indices, job.ArrayIndex)
		return found
	}
	a.resolver.Spend(db.ReadCost * len(indices) * (1 + len(c.Refs)/db.RecordCost))
	return slices.ContainsFunc(indices, func(index uint32) bool {
		return a.resolver.isUpdated(core.JobRef{ID: job.ArrayID, Index: &index}, job, c)
	})
}

// isUpdated reports whether a dependency names a record, or the element of it that an update selects.
func (r *Resolver) isUpdated(on core.JobRef, job *core.Job, c *core.UpdateJobs) bool {
	if !r.Has(feature.ElementDependencies) || on.Index == nil || on.ID != job.ArrayID {
		return on.ID == job.ID || on.ID == job.PayloadID() || slices.Contains(slices.Collect(job.Components()), on.ID)
	}
	if !c.Elements.Empty() && job.ArrayMaster() {
		return covers(job, *on.Index) && c.Elements.Contains(*on.Index)
	}
	selects := func(ref core.JobRef) bool { return ref.ID == on.ID && (ref.Index == nil || *ref.Index == *on.Index) }
	return covers(job, *on.Index) && (!job.ArrayMaster() || len(c.Refs) == 0 || slices.ContainsFunc(c.Refs, selects))
}
