package state

import (
	"iter"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// ImportLease returns how long the last report of another batch system's jobs holds.
func (v *View) ImportLease() core.ImportLease { return v.state.ImportLease }

// ExternalRecords yields a record for each running job of that system, and for its pending ones, while the lease lasts.
func (v *View) ExternalRecords() iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		if v.state.ImportLease.Until.IsZero() {
			return
		}
		for x := range db.UnfinishedExternal(v.state.Read()) {
			for _, job := range db.ExternalRecords(x) {
				if !yield(job) {
					return
				}
			}
		}
	}
}

// ResolveExternal returns those of these records that a reference names.
func (v *View) ResolveExternal(ref core.JobRef) (jobs []*core.Job) {
	if v.state.ImportLease.Until.IsZero() {
		return nil
	}
	x := db.ExternalJobs.Get(v.state.Read(), db.NumberKey(uint64(ref.ID)))
	if x == nil {
		return nil
	}
	for _, job := range db.ExternalRecords(x) {
		if ref.Index == nil {
			jobs = append(jobs, job)
			continue
		}
		isElement := x.Array && !job.ArrayMaster() && job.ArrayIndex == *ref.Index
		if isElement || job.ArrayPending.Contains(*ref.Index) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}
