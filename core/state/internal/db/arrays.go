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
	whole, rest := *record, record.ArrayPending.Without(index)
	if rest.Empty() {
		*record = whole.Element(index)
		tx.reviewTaken(record, feature.Backlog)
		return record
	}
	tx.shrink(record, rest, core.FoldIndices([]uint32{index}))
	return tx.addElement(&whole, index)
}

// TakeElements is TakeElement for several indices, but not for all that the record has.
func (tx *Tx) TakeElements(master core.JobID, indices core.IndexSet) (elements []*core.Job) {
	record := tx.EditJob(master)
	whole := *record
	tx.Spend(ReadCost * int(record.ArrayPending.Len()/IndicesPerRead))
	tx.shrink(record, record.ArrayPending.Minus(indices), indices)
	for index := range indices.All() {
		elements = append(elements, tx.addElement(&whole, index))
	}
	return elements
}

// IndicesPerRead is how many indices an operation on sets passes in the time of reading a record.
const IndicesPerRead = 8

// MinPart is the least number of elements with which a part of the largest array begins. That bounds the parts which a
// search for an element reads.
const MinPart = 128

// MayBePart reports whether some elements of an array's record are at least that share of the array.
func MayBePart(master *core.Job, indices core.IndexSet) bool {
	n, size := uint64(indices.Len()), uint64(master.Spec.Array.Indices.Len())
	return n > 1 && n*core.MaxArrayElements >= size*MinPart
}

// IsPart reports whether a record stands for elements that were cancelled together while others stayed pending.
func IsPart(job *core.Job) bool { return job.ArrayMaster() && job.ID != job.ArrayID }

// TakePart is TakeElements with one record for all, which the caller must end.
func (tx *Tx) TakePart(master core.JobID, indices core.IndexSet) *core.Job {
	record := tx.EditJob(master)
	part := *record
	part.ArrayPending, part.ArrayRunning, part.Awaits = indices, 0, nil
	tx.Spend(ReadCost * int(record.ArrayPending.Len()/IndicesPerRead))
	tx.shrink(record, record.ArrayPending.Minus(indices), indices)
	return tx.AddJob(part)
}

// shrink leaves the rest of its elements in an array's staged record.
func (tx *Tx) shrink(record *core.Job, rest, taken core.IndexSet) {
	record.ArrayPending = rest
	if a := record.Awaits; a != nil && a.Ready.Len()+a.Doomed.Len() > 0 {
		left := *a
		left.Ready, left.Doomed = a.Ready.Minus(taken), a.Doomed.Minus(taken)
		record.Awaits = &left
		tx.reviewTaken(record, feature.Backlog) // the rest may now share one answer
	}
}

func (tx *Tx) addElement(whole *core.Job, index uint32) *core.Job {
	added := tx.AddJob(whole.Element(index))
	tx.reviewTaken(added, feature.ElementReview) // what this entry does to the master no longer reaches it
	return added
}

func (tx *Tx) reviewTaken(job *core.Job, from uint32) {
	if job.Awaits != nil && tx.Has(from) {
		tx.ToReview = append(tx.ToReview, job.ID)
	}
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
