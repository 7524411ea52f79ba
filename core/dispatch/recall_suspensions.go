package dispatch

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// addSuspensions takes in the last orders for the attempts that continue. The others end as of the save. An order holds for
// all components of a job, which resume only together. The node of one that has ended corrects that when it returns.
func (r *recollection) addSuspensions(orders []*wire.SuspendJob, running []*wire.RunningJob) {
	for _, order := range orders {
		job := r.running(core.JobID(order.GetJob()), order.GetAttempt())
		continues := job != nil && r.spool.beforeReboot == nil && isListed(running, order.GetJob(), order.GetAttempt())
		if !continues || !isNewer(order, job) {
			continue
		}
		total := suspendedUntil(order, time.Now())
		r.setSuspended(job, total)
		for _, other := range r.otherComponents(job) {
			r.setSuspended(other, total)
		}
	}
}

// addLastSuspension takes in the last order, if any, for a saved attempt that has ended. It says nothing of other components.
func (r *recollection) addLastSuspension(job *core.Job, order *wire.SuspendJob, end time.Time) {
	mayHaveLeadersTotal := job.Spec.On().HetOffset > 0
	if mayHaveLeadersTotal || isNewer(order, job) {
		r.setSuspended(job, suspendedUntil(order, end))
	}
}

// addLateResult takes in the result of an attempt that was presumed lost, with its last order, if any.
func (r *recollection) addLateResult(report core.JobReport, order *wire.SuspendJob) {
	report.Suspended = suspendedUntil(order, report.EndedAt)
	r.reports = append(r.reports, report)
}

// isNewer reports whether an order was given after the save.
func isNewer(order *wire.SuspendJob, job *core.Job) bool {
	saved, earlier := job.Paused().Earlier, time.Duration(order.GetEarlierNanoseconds())
	isOtherState := order.GetSuspended() != (job.State == core.JobSuspended)
	return order != nil && (earlier > saved || (earlier == saved && isOtherState))
}

// setSuspended corrects for how long a saved attempt was suspended. One that is suspended now runs on, because the state
// lacks the reason: the job that had preempted it may be lost.
func (r *recollection) setSuspended(job *core.Job, total time.Duration) {
	r.suspensions = append(r.suspensions, core.RecalledSuspension{Job: job.ID, Attempt: job.Attempt, Total: total})
}

// suspendedUntil returns for how long an attempt had been suspended by a time, given its last order, which may be nil.
func suspendedUntil(order *wire.SuspendJob, until time.Time) time.Duration {
	total := max(time.Duration(order.GetEarlierNanoseconds()), 0)
	if since := order.GetSinceUnixNano(); since != 0 {
		total += max(until.Sub(time.Unix(0, since)), 0)
	}
	return total.Round(time.Second)
}
