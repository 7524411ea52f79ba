package state

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// The jobs of another batch system take part in dependencies. An array can have elements in both systems.

// skipToFirstJobID raises the next job ID to that of the specification.
func (e *entry) skipToFirstJobID() {
	if first := core.JobID(e.rules.Spec().FirstJobID); first > e.nextJob {
		e.skipped = new(append(slices.Clip(e.skippedIDs()), core.IDRange{First: e.nextJob, Last: first - 1}))
		e.nextJob = first
	}
}

// SkippedIDs returns the IDs that first_job_id has left to another batch system. Callers must not change the list.
func (v *View) SkippedIDs() []core.IDRange { return v.skippedIDs() }

func (h *head) skippedIDs() []core.IDRange {
	if h.skipped == nil {
		return nil
	}
	return *h.skipped
}

// ExternalJobs yields the known jobs of another batch system by ID, from an ID on.
func (v *View) ExternalJobs(from core.JobID) iter.Seq[*core.ExternalJob] {
	return tableExternal.from(v.read(), numberKey(uint64(from)))
}

func (h *head) isSkipped(id core.JobID) bool {
	return slices.ContainsFunc(h.skippedIDs(), func(r core.IDRange) bool { return r.Contains(id) })
}

// external returns what is known of an ID in the other system, never nil.
func (e *entry) external(id core.JobID) *core.ExternalJob {
	if e.isSkipped(id) {
		if x := tableExternal.get(e.txn, numberKey(uint64(id))); x != nil {
			return x
		}
	}
	return noExternalJob
}

var noExternalJob = &core.ExternalJob{}

func externalName(uid uint32, name string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uid), name+"\x00"...)
}

// externalNameKey indexes the unfinished jobs, for singleton dependencies.
func externalNameKey(x *core.ExternalJob) []byte {
	if !x.Unfinished() {
		return nil
	}
	return append(externalName(x.UID, x.Name), numberKey(uint64(x.ID))...)
}

// putExternal stores a record, and has the jobs that wait for it reviewed. Nothing may be staged.
func (e *entry) putExternal(x core.ExternalJob) {
	old := e.external(x.ID)
	if x.Name = shorten(x.Name, core.MaxNameBytes); !x.Empty() || !x.Moved.Empty() {
		tableExternal.put(e.txn, &x)
	} else if old != noExternalJob {
		tableExternal.remove(e.txn, old)
	}
	for key, job := range e.tables.jobs.waiting.from(triple{major: uint64(x.ID)}) {
		if e.step(); key.major != uint64(x.ID) {
			break
		}
		e.dependent = append(e.dependent, job.ID)
	}
	if old.Unfinished() {
		namesake := &core.Job{Spec: &core.JobSpec{UID: old.UID, Name: old.Name}}
		e.dependent = append(e.dependent, e.waitingOfName(namesake, map[jobName][]core.JobID{})...)
	}
}

// firstOrExternal returns the first record that a reference names. For a job or element that only the other system has,
// it returns a record that stands for it.
func (e *entry) firstOrExternal(ref core.JobRef) (*core.Job, error) {
	job, err := e.tables.jobs.resolveFirst(ref)
	if err == nil {
		return e.job(job.ID), nil
	}
	x := e.external(ref.ID)
	has := func(set core.IndexSet) bool {
		return ref.Index == nil && !set.Empty() || ref.Index != nil && x.Array && set.Contains(*ref.Index)
	}
	job = &core.Job{Attempt: 1, StartedAt: x.StartedAt}
	switch {
	case has(x.Pending):
		job.State, job.Attempt = core.JobPending, 0
	case has(x.Running):
		job.State = core.JobRunning
	case has(x.Failed):
		job.State = core.JobFailed
	case has(x.Completed):
		job.State = core.JobCompleted
	default:
		return nil, err
	}
	return job, nil
}

// correspondExternal gives those elements of an array records of their own whose counterparts have ended in the other system.
func (e *entry) correspondExternal(id core.JobID, x *core.ExternalJob) {
	if !x.Array {
		return
	}
	for index := range e.job(id).ArrayPending.All() {
		if x.Completed.Contains(index) || x.Failed.Contains(index) {
			e.takeElement(id, index)
		}
	}
}

// precededExternally reports whether a singleton that is the first of its name in this cluster must still wait: for a
// job of the other system or, if it was adopted, for a later one that has started.
func (e *entry) precededExternally(job *core.Job) bool {
	if len(e.skippedIDs()) == 0 {
		return false
	}
	id := job.WholeID()
	for x := range tableExternal.allBy(e.txn, indexName, externalName(job.Spec.UID, job.Spec.Name)) {
		if x.ID < id || x.ID > id && !x.Running.Empty() {
			return true
		}
	}
	if e.isSkipped(id) {
		for other := range e.tables.jobs.ofName(job) {
			if e.step(); other.State.Allocated() && other.WholeID() != id {
				return true
			}
		}
	}
	return false
}
