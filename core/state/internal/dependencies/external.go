package dependencies

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// External returns what is known of an ID in the other system, never nil.
func (r *Resolver) External(id core.JobID) *core.ExternalJob {
	if r.IsSkipped(id) {
		if x := db.ExternalJobs.Get(r.Txn, db.NumberKey(uint64(id))); x != nil {
			return x
		}
	}
	return noExternalJob
}

var noExternalJob = &core.ExternalJob{}

// PutExternal stores a record, and has the jobs that wait for it reviewed. Nothing may be staged.
func (r *Resolver) PutExternal(x core.ExternalJob) {
	old := r.External(x.ID)
	if x.Name = db.Shorten(x.Name, core.MaxNameBytes); !x.Empty() || !x.Moved.Empty() {
		db.ExternalJobs.Put(r.Txn, &x)
	} else if old != noExternalJob {
		db.ExternalJobs.Remove(r.Txn, old)
	}
	if !r.Has(feature.Backlog) {
		r.reviewAfterExternal(x.ID, old)
		return
	}
	r.notifyAll(x.ID)
	if old.Unfinished() {
		r.notifyNamesakes(namesakeOf(old))
	}
}

func namesakeOf(x *core.ExternalJob) *core.Job {
	return &core.Job{Spec: &core.JobSpec{UID: x.UID, Name: x.Name}}
}

// firstOrExternal returns the first record that a reference names. For a job or element that only the other system has,
// it returns a record that stands for it.
func (r *Resolver) firstOrExternal(ref core.JobRef) (*core.Job, error) {
	job, err := r.Tables.Jobs.ResolveFirst(ref)
	if err == nil {
		return r.Job(job.ID), nil
	}
	x := r.External(ref.ID)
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

// precededExternally reports whether a singleton that is the first of its name in this cluster must still wait: for a
// job of the other system or, if it was adopted, for a later one that has started.
func (r *Resolver) precededExternally(job *core.Job) bool {
	if len(r.SkippedIDs()) == 0 {
		return false
	}
	id := job.WholeID()
	for x := range db.ExternalJobs.AllBy(r.Txn, db.IndexName, db.ExternalName(job.Spec.UID, job.Spec.Name)) {
		if x.ID < id || x.ID > id && !x.Running.Empty() {
			return true
		}
	}
	if r.IsSkipped(id) {
		for other := range r.Tables.Jobs.OfName(job) {
			if r.Step(); other.State.Allocated() && other.WholeID() != id {
				return true
			}
		}
	}
	return false
}
