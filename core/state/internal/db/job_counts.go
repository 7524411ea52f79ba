package db

import "github.com/rowelhq/rowel/core"

// Counts says how many jobs are in each state. The record of an array's elements that
// have not started counts once for each of them.
type Counts [core.JobRequeued + 1]uint64

// Of returns the number of jobs in state s, 0 for a state that does not exist.
func (c Counts) Of(s core.JobState) uint64 {
	if int(s) >= len(c) {
		return 0
	}
	return c[s]
}

// Total returns the number of jobs in any state.
func (c Counts) Total() uint64 {
	var total uint64
	for _, n := range c {
		total += n
	}
	return total
}

// AddCount counts the jobs of a record.
func AddCount(c *Counts, j *core.Job)    { c[j.State] += uint64(Elements(j)) }
func removeCount(c *Counts, j *core.Job) { c[j.State] -= uint64(Elements(j)) }

// Elements returns how many jobs, as their owner counts them, the record stands for.
func Elements(j *core.Job) uint32 {
	if j.ArrayMaster() {
		return j.ArrayPending.Len()
	}
	return 1
}

func userKey(j *core.Job) (Pair, bool) {
	return Pair{HashName(0, j.Spec.User), uint64(j.ID)}, phaseOf(j.State) == PhasePending
}

// count replaces a record in the counts by partition; nil is none.
func (t jobTable) count(before, job *core.Job) {
	if before != nil && job != nil && before.State == job.State && before.Spec == job.Spec && Elements(before) == Elements(job) {
		return
	}
	t.recount(before, removeCount)
	t.recount(job, AddCount)
}

func (t jobTable) recount(job *core.Job, change func(*Counts, *core.Job)) {
	if job == nil || job.State.Terminal() {
		return
	}
	var counts Counts // views share the stored one
	if stored := t.Queued.Get(job.Spec.Partition); stored != nil {
		counts = *stored
	}
	if change(&counts, job); counts == (Counts{}) {
		t.Queued.Remove(job.Spec.Partition)
	} else {
		t.Queued.Set(job.Spec.Partition, &counts)
	}
}
