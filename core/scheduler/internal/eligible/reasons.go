package eligible

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// maxBacklogReasons bounds the reasons that one cycle sets for jobs outside the window, so that a change of reason for a
// very long queue does not delay the next start.
const maxBacklogReasons = 16_384

// SetReason adds a job's pending reason to Waits, unless the job has it already or belongs to another policy.
func (q *Queue) SetReason(job *core.Job, reason cluster.Verdict) (added bool) {
	if hasIt := job.Reason == reason.Reason && job.Message == reason.Message; hasIt || !q.hasPartition(job.Spec.Partition) {
		return false
	}
	q.Waits = append(q.Waits, core.Wait{Job: job.ID, Reason: reason.Reason, Message: reason.Message, Coded: reason.Coded})
	return true
}

// HasQueueReason reports whether a job's reason is one that an eligible job can have.
func HasQueueReason(job *core.Job) bool {
	if job.Reason == core.ReasonResources {
		return !slices.Contains(match.NoNodes, job.CodedMessage().Specific().Code())
	}
	return job.Reason == core.ReasonPriority
}

// SetBacklogReasons sets the reasons of ready jobs outside the window, newest first, and reports whether it stopped
// early. inWindow is indexed by Entry.Record and 0 for these jobs. usage includes the cycle's starts.
func (q *Queue) SetBacklogReasons(inWindow []uint32, usage Usage) (more bool) {
	end := len(q.Waits) + maxBacklogReasons
	for record := range q.records.backlog {
		r := &q.records.list[record]
		switch c := r.cohort; {
		case r.withheld || inWindow[record] != 0:
		case len(q.Waits) >= end:
			return true
		case !c.eligible:
			if !q.SetReason(r.job, c.reason()) {
				r.reported = c.version
				q.records.clearBacklog(record)
			}
		case !r.unexplained && q.HasComponents && r.job.HetLeader() != 0: // another policy may have given its reason
		case c.request.Narrowed != nil:
			q.SetReason(r.job, *c.request.Narrowed)
		case r.unexplained || usage.Allows(c.request.Takes): // else it is at its limit again
			q.SetReason(r.job, cluster.Verdict{Reason: core.ReasonPriority})
		}
	}
	return false
}
