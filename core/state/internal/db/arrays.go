package db

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// TakeElement moves one index out of an array's record of what has not started, and
// returns the element's own pending record to edit. The last index takes the record
// itself along, as in Slurm.
func (tx *Tx) TakeElement(master core.JobID, index uint32) *core.Job {
	record := tx.EditJob(master)
	rest := record.ArrayPending.Without(index)
	if rest.Empty() {
		record.ArrayPending = rest
		record.ArrayIndex = index
		record.ArrayRunning = 0
		return record
	}
	element := *record
	record.ArrayPending = rest
	element.ArrayPending = core.IndexSet{}
	element.ArrayIndex = index
	element.ArrayRunning = 0
	added := tx.AddJob(element)
	if added.Awaits != nil && tx.Has(feature.ElementReview) {
		tx.ToReview = append(tx.ToReview, added.ID) // what this entry does to the master no longer reaches it
	}
	return added
}

// CountRunning adds delta to the elements that hold resources of job's array, for its
// %limit. Once nothing waits to start, nobody counts.
func (tx *Tx) CountRunning(job *core.Job, delta int32) {
	if job.ArrayID == 0 {
		return
	}
	master := tx.Job(job.ArrayID)
	if master == nil || !master.ArrayMaster() || master.State.Terminal() {
		return
	}
	if delta < 0 && master.ArrayRunning == 0 {
		tx.Fail("an element of array %d ended and none was running", job.ArrayID)
		return
	}
	record := tx.EditJob(master.ID)
	record.ArrayRunning = uint32(int32(record.ArrayRunning) + delta)
}

// Failed reports whether a job has ended without success.
func Failed(job *core.Job) bool { return job.State.Terminal() && job.State != core.JobCompleted }

// ShowsFailure reports whether a record of an array shows that any element failed.
func ShowsFailure(job *core.Job) bool { return Failed(job) || job.ArrayFailed }
