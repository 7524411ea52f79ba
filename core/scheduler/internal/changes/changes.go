// Package changes tells the scheduler's caches how the pending jobs differ between two views.
package changes

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// Jobs returns the records that have changed between two views of one store, by ID. They may be in any state. If ok is
// false, they would not account for every change, and the caller must read all pending jobs. Either view may be nil.
func Jobs(before, after *state.View) (jobs []*core.Job, ok bool) {
	if before == nil || after == nil || after.Index() < before.Index() || after.Restored() != before.Restored() ||
		after.Rules() != before.Rules() { // a snapshot brings new rules too
		return nil, false
	}
	pending := before.Counts().Of(core.JobPending)
	most := int(pending/4) + 1024 // more take longer than reading all
	for job := range after.JobsModifiedSince(before.Index()) {
		if len(jobs) == most {
			return nil, false
		}
		jobs, pending = append(jobs, job), pending+pendingIn(job)-pendingIn(before.Job(job.ID))
	}
	if pending != after.Counts().Of(core.JobPending) { // a job has ended and been forgotten
		return nil, false
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	return jobs, true
}

// pendingIn returns the number of pending jobs for which a record counts.
func pendingIn(job *core.Job) uint64 {
	switch {
	case job == nil || job.State != core.JobPending:
		return 0
	case job.ArrayMaster():
		return uint64(job.ArrayPending.Len())
	}
	return 1
}
