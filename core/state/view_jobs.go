package state

import (
	"iter"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
)

// Job returns the record with an ID, or nil.
func (v *View) Job(id core.JobID) *core.Job {
	return v.state.Tables.Jobs.ByID.Get(id)
}

// Jobs yields all records by ID.
func (v *View) Jobs() iter.Seq[*core.Job] { return db.Records(v.state.Tables.Jobs.ByID) }

// Pending yields the records that wait to start, by ID.
func (v *View) Pending() iter.Seq[*core.Job] { return v.inPhase(db.PhasePending) }

// PendingComponents yields the pending components of heterogeneous jobs, by ID.
func (v *View) PendingComponents() iter.Seq[*core.Job] {
	return db.Records(v.state.Tables.Jobs.Components)
}

// Allocated yields the records that hold resources on nodes, by ID.
func (v *View) Allocated() iter.Seq[*core.Job] { return v.inPhase(db.PhaseAllocated) }

// Terminal yields the records that are over and not yet forgotten, by ID.
func (v *View) Terminal() iter.Seq[*core.Job] { return v.inPhase(db.PhaseFinished) }

func (v *View) inPhase(p db.Phase) iter.Seq[*core.Job] {
	return v.state.Tables.Jobs.In(p)
}

// ArrayJobs yields all records of an array: first what has not started, if anything is
// left of it, then the elements by index.
func (v *View) ArrayJobs(array core.JobID) iter.Seq[*core.Job] {
	return v.state.Tables.Jobs.OfArray(array)
}

// JobsOn yields the records that hold resources on a node, by ID.
func (v *View) JobsOn(node string) iter.Seq[*core.Job] {
	return v.state.Tables.Jobs.On(node)
}

// JobsModifiedSince yields the records whose last change is above index, in the order of
// these changes and by ID within one entry. It costs what it yields, however many other
// jobs there are. Forgotten records do not appear.
func (v *View) JobsModifiedSince(index uint64) iter.Seq[*core.Job] {
	if index == math.MaxUint64 {
		return func(func(*core.Job) bool) {}
	}
	return db.Since(v.state.Tables.Jobs.Modified, db.Pair{Major: index + 1})
}

// Promises yields when and where jobs that wait were last promised to start, by job. Some may have started or ended
// since.
func (v *View) Promises() iter.Seq[core.Promise] {
	return func(yield func(core.Promise) bool) {
		for promise := range db.Promises.All(v.state.Read(), nil) {
			if !yield(*promise) {
				return
			}
		}
	}
}

// Requested reports whether the submission of a request key was accepted, as long as the
// state remembers it.
func (v *View) Requested(key string) bool {
	request := v.state.Tables.Requests.Keys.Get(key)
	return request != nil && !request.Incomplete
}

// Payload returns a copy of what a job runs. It returns nil if there is no such job, or if the job
// has finished and its payload is no longer kept for a requeue.
func (v *View) Payload(id core.JobID) *core.Payload {
	job := v.Job(id)
	if job == nil {
		return nil
	}
	stored := v.state.Tables.Payloads.Get(job.PayloadID())
	if stored == nil {
		return nil
	}
	return stored.Unpack()
}

// Resolve returns the records that a reference names: one, all components, or all of an array, first
// what has not started. The reference to an element that has not started gives the
// record that stands for it. What does not exist is a NotFound error.
func (v *View) Resolve(ref core.JobRef) ([]*core.Job, error) {
	return v.state.Tables.Jobs.Resolve(ref)
}

// Running returns the jobs of a selection that have processes and that a user may touch, or
// why there are none. What the filter does not let pass is no error.
func (v *View) Running(s core.JobSelection, by string) ([]*core.Job, error) {
	if len(s.Refs) == 0 && s.Filter.Empty() {
		return nil, core.Refuse(core.Invalid, "selection_empty")
	}
	var running []*core.Job
	for _, ref := range s.Refs {
		jobs, err := v.state.Tables.Jobs.Resolve(ref)
		if err != nil {
			return nil, err
		}
		if err := queue.Owned(v.state.Rules, v.state.Level, &s, by, jobs[0]); err != nil {
			return nil, err
		}
		some := slices.DeleteFunc(jobs, func(job *core.Job) bool { return !db.HasProcesses(job) })
		if len(some) == 0 {
			return nil, core.Refuse(core.Conflict, "job_not_running", ref)
		}
		running = append(running, some...)
	}
	if len(s.Refs) == 0 {
		for job := range v.Allocated() {
			if db.HasProcesses(job) && queue.Owned(v.state.Rules, v.state.Level, &s, by, job) == nil {
				running = append(running, job)
			}
		}
	}
	passes := queue.Matcher(&s.Filter)
	return slices.DeleteFunc(running, func(job *core.Job) bool { return !passes(job) }), nil
}

// HasOwnedNodes reports whether any job with --exclusive=user or --exclusive=topo holds resources.
func (v *View) HasOwnedNodes() bool { return v.state.Tables.Jobs.Owners.Items.Len() > 0 }

// SkippedIDs returns the IDs that first_job_id has left to another batch system. Callers must not change the list.
func (v *View) SkippedIDs() []core.IDRange { return v.state.SkippedIDs() }

// ExternalJobs yields the known jobs of another batch system by ID, from an ID on.
func (v *View) ExternalJobs(from core.JobID) iter.Seq[*core.ExternalJob] {
	return db.ExternalJobs.From(v.state.Read(), db.NumberKey(uint64(from)))
}

// Queued returns the number of unfinished jobs, counting each array element, and the bytes of their scripts,
// arguments and environments as submitted, counting each array once.
func (v *View) Queued() (jobs, bytes uint64) {
	for state, count := range v.state.Counts {
		if !core.JobState(state).Terminal() {
			jobs += count
		}
	}
	return jobs, v.state.QueuedBytes
}

// These spare `squeue -u` and each scrape of the metrics a pass over the whole queue.

// PendingOf yields the records of one user that wait to start, by ID.
func (v *View) PendingOf(user string) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range db.WithMajor(v.state.Tables.Jobs.Users, db.HashName(0, user)) {
			if job.Spec.User == user && !yield(job) {
				return
			}
		}
	}
}

// QueuedByPartition yields each partition that has unfinished jobs, with their counts.
func (v *View) QueuedByPartition() iter.Seq2[string, Counts] {
	return func(yield func(string, Counts) bool) {
		for partition, counts := range v.state.Tables.Jobs.Queued.From("") {
			if !yield(partition, *counts) {
				return
			}
		}
	}
}

// SubmittedWith returns the jobs of the submission with an idempotency key, or nil if the state has no complete one.
func (v *View) SubmittedWith(key string) []core.JobID {
	if request := v.state.Tables.Requests.Keys.Get(key); request != nil && !request.Incomplete {
		return request.Jobs()
	}
	return nil
}

// HasSuspendedJobs reports whether any job is suspended.
func (v *View) HasSuspendedJobs() bool { return v.state.Counts.Of(core.JobSuspended) > 0 }
