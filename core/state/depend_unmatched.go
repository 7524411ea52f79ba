package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// judgeUnmatched judges aftercorr for a record of which no element has a counterpart. As in Slurm, it acts as afterok on
// the whole array.
func (e *entry) judgeUnmatched(job *core.Job, array core.JobID) outcome {
	if payload := e.payload(array); !e.has(feature.ElementDependencies) || payload != nil && payload.unfinished > 0 {
		return open
	}
	if e.external(array).Unfinished() {
		return open
	}
	indices := slices.Values([]uint32{job.ArrayIndex})
	if job.ArrayMaster() {
		indices = job.ArrayPending.All()
	}
	for index := range indices {
		if _, err := e.firstOrExternal(core.JobRef{ID: array, Index: &index}); err == nil {
			return open // the end of that counterpart is still to be judged
		}
	}
	if e.anyFailed(array) {
		return never
	}
	return met
}

// isUpdated reports whether a dependency names a record, or the element of it that an update selects.
func (e *entry) isUpdated(on core.JobRef, job *core.Job, c *core.UpdateJobs) bool {
	if !e.has(feature.ElementDependencies) || on.Index == nil || on.ID != job.ArrayID {
		return on.ID == job.ID || on.ID == job.PayloadID() || slices.Contains(slices.Collect(job.Components()), on.ID)
	}
	selects := func(ref core.JobRef) bool { return ref.ID == on.ID && (ref.Index == nil || *ref.Index == *on.Index) }
	return covers(job, *on.Index) && (!job.ArrayMaster() || len(c.Refs) == 0 || slices.ContainsFunc(c.Refs, selects))
}
