package state

import (
	"iter"

	"github.com/rowelhq/rowel/core"
)

// These spare `squeue -u` and each scrape of the metrics a pass over the whole queue.

// PendingOf yields the records of one user that wait to start, by ID.
func (v *View) PendingOf(user string) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range of(v.tables.jobs.users, fnv(0, user)) {
			if job.Spec.User == user && !yield(job) {
				return
			}
		}
	}
}

func userKey(j *core.Job) (pair, bool) {
	return pair{fnv(0, j.Spec.User), uint64(j.ID)}, phaseOf(j.State) == phaseWaiting
}

// QueuedByPartition yields each partition that has unfinished jobs, with their counts.
func (v *View) QueuedByPartition() iter.Seq2[string, Counts] {
	return func(yield func(string, Counts) bool) {
		for partition, counts := range v.tables.jobs.queued.from("") {
			if !yield(partition, *counts) {
				return
			}
		}
	}
}

// count replaces a record in the counts by partition; nil is none.
func (t jobTable) count(before, job *core.Job) {
	if before != nil && job != nil && before.State == job.State && before.Spec == job.Spec && elements(before) == elements(job) {
		return
	}
	t.recount(before, removeCount)
	t.recount(job, addCount)
}

func (t jobTable) recount(job *core.Job, change func(*Counts, *core.Job)) {
	if job == nil || job.State.Terminal() {
		return
	}
	var counts Counts // views share the stored one
	if stored := t.queued.get(job.Spec.Partition); stored != nil {
		counts = *stored
	}
	if change(&counts, job); counts == (Counts{}) {
		t.queued.remove(job.Spec.Partition)
	} else {
		t.queued.set(job.Spec.Partition, &counts)
	}
}
