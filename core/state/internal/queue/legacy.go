package queue

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// forgetJobsAtOnce is forgetJobs below feature.Backlog.
func (q *Queue) forgetJobsAtOnce(c *core.Forget) (forgotten core.Forgotten) {
	old := q.Tables.Jobs.EndedBefore(c.EndedBefore)
	old = slices.DeleteFunc(old, func(job *core.Job) bool { return job.ModifyIndex > c.HistoryIndex })
	gone, carriers := q.keepOutcomes(withoutPartialJobs(old))
	for _, job := range gone {
		q.ForgetJob(job)
		forgotten.Jobs++
	}
	for _, id := range carriers {
		q.EditJob(id).ArrayFailed = true
	}
	return forgotten
}

// keepOutcomes takes the records that are about to be forgotten, and returns those that may be. Where the last sign
// of an array's failure would go, it names an unfinished record to carry it, or else keeps one record as long as the
// array's others.
func (q *Queue) keepOutcomes(old []*core.Job) (gone []*core.Job, carriers []core.JobID) {
	var leaving, handled map[core.JobID]bool
	gone = slices.DeleteFunc(slices.Clone(old), func(job *core.Job) (keep bool) {
		if job.ArrayID == 0 || !db.ShowsFailure(job) || handled[job.ArrayID] || !q.Has(feature.ArrayOutcomes) {
			return false
		}
		if leaving == nil {
			leaving, handled = map[core.JobID]bool{}, map[core.JobID]bool{}
			for _, job := range old {
				leaving[job.ID] = true
			}
		}
		handled[job.ArrayID] = true
		for other := range q.Tables.Jobs.OfArray(job.ArrayID) {
			switch {
			case leaving[other.ID]:
			case db.ShowsFailure(other):
				return false
			case !other.State.Terminal():
				carriers = append(carriers, other.ID)
				return false
			default:
				keep = true
			}
		}
		return keep
	})
	return gone, carriers
}

// withoutPartialJobs removes from a list of records the components of jobs that have others outside it.
func withoutPartialJobs(jobs []*core.Job) []*core.Job {
	listed := map[core.JobID]uint32{}
	for _, job := range jobs {
		if leader := job.HetLeader(); leader != 0 {
			listed[leader]++
		}
	}
	return slices.DeleteFunc(jobs, func(job *core.Job) bool { return listed[job.HetLeader()] != job.Spec.On().HetSize })
}
