package state

import (
	"iter"
	"math"

	"github.com/rowelhq/rowel/core"
)

// Job returns the record with an ID, or nil.
func (v *View) Job(id core.JobID) *core.Job {
	return v.tables.jobs.ids.get(id)
}

// Jobs yields all records by ID.
func (v *View) Jobs() iter.Seq[*core.Job] { return records(v.tables.jobs.ids) }

// Pending yields the records that wait to start, by ID.
func (v *View) Pending() iter.Seq[*core.Job] { return v.inPhase(phaseWaiting) }

// PendingComponents yields the pending components of heterogeneous jobs, by ID.
func (v *View) PendingComponents() iter.Seq[*core.Job] { return records(v.tables.jobs.components) }

// Allocated yields the records that hold resources on nodes, by ID.
func (v *View) Allocated() iter.Seq[*core.Job] { return v.inPhase(phaseAllocated) }

// Terminal yields the records that are over and not yet forgotten, by ID.
func (v *View) Terminal() iter.Seq[*core.Job] { return v.inPhase(phaseOver) }

func (v *View) inPhase(p phase) iter.Seq[*core.Job] {
	return v.tables.jobs.in(p)
}

// ArrayJobs yields all records of an array: first what has not started, if anything is
// left of it, then the elements by index.
func (v *View) ArrayJobs(array core.JobID) iter.Seq[*core.Job] {
	return v.tables.jobs.ofArray(array)
}

// JobsOn yields the records that hold resources on a node, by ID.
func (v *View) JobsOn(node string) iter.Seq[*core.Job] {
	return v.tables.jobs.on(node)
}

// JobsModifiedSince yields the records whose last change is above index, in the order of
// these changes and by ID within one entry. It costs what it yields, however many other
// jobs there are. Forgotten records do not appear.
func (v *View) JobsModifiedSince(index uint64) iter.Seq[*core.Job] {
	if index == math.MaxUint64 {
		return func(func(*core.Job) bool) {}
	}
	return since(v.tables.jobs.modified, pair{major: index + 1})
}

// Promises yields when and where jobs that wait were last promised to start, by job. Some may have started or ended
// since.
func (v *View) Promises() iter.Seq[core.Promise] {
	return func(yield func(core.Promise) bool) {
		for promise := range tablePromises.all(v.read(), nil) {
			if !yield(*promise) {
				return
			}
		}
	}
}

// Requested reports whether the submission of a request key was accepted, as long as the
// state remembers it.
func (v *View) Requested(key string) bool {
	return v.tables.requests.keys.get(key) != nil
}

// Payload returns a copy of what a job runs. It returns nil if there is no such job, or if the job
// has finished and its payload is no longer kept for a requeue.
func (v *View) Payload(id core.JobID) *core.Payload {
	job := v.Job(id)
	if job == nil {
		return nil
	}
	stored := v.tables.payloads.get(job.PayloadID())
	if stored == nil {
		return nil
	}
	return stored.unpack()
}

// Resolve returns the records that a reference names: one, all components, or all of an array, first
// what has not started. The reference to an element that has not started gives the
// record that stands for it. What does not exist is a NotFound error.
func (v *View) Resolve(ref core.JobRef) ([]*core.Job, error) {
	return v.tables.jobs.resolve(ref)
}
