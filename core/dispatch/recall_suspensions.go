package dispatch

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// addSuspensions takes in the last orders for the attempts that continue. The others end as of the save.
func (r *recollection) addSuspensions(orders []*wire.SuspendJob, running []*wire.RunningJob) {
	for _, order := range orders {
		isOfOrder := func(run *wire.RunningJob) bool {
			return run.GetJob() == order.GetJob() && run.GetAttempt() == order.GetAttempt()
		}
		if r.spool.beforeReboot == nil && slices.ContainsFunc(running, isOfOrder) {
			r.addSuspension(order, time.Now())
		}
	}
}

// addSuspension takes in the last order that has suspended or resumed a saved attempt on the node. until is the attempt's
// end, or the present.
func (r *recollection) addSuspension(order *wire.SuspendJob, until time.Time) {
	if job := r.running(core.JobID(order.GetJob()), order.GetAttempt()); job != nil {
		r.correctSuspension(job, order, until)
	}
}

// correctSuspension acts only on an order that is newer than the save. A job that is suspended by such an order runs on,
// because the state lacks the reason: the job that had preempted it may be lost.
func (r *recollection) correctSuspension(job *core.Job, order *wire.SuspendJob, until time.Time) {
	saved, earlier := job.Paused(), time.Duration(order.GetEarlierNanoseconds())
	isOtherState := order.GetSuspended() != (job.State == core.JobSuspended)
	isNewer := earlier > saved.Earlier || (earlier == saved.Earlier && isOtherState)
	if order != nil && isNewer && r.view.Has(feature.RebuildRecords) {
		r.suspensions = append(r.suspensions, core.RecalledSuspension{Job: job.ID, Attempt: job.Attempt, Total: suspendedUntil(order, until)})
	}
}

// suspendedUntil returns for how long an attempt had been suspended by a time, given its last order, which may be nil.
func suspendedUntil(order *wire.SuspendJob, until time.Time) time.Duration {
	total := max(time.Duration(order.GetEarlierNanoseconds()), 0)
	if since := order.GetSinceUnixNano(); since != 0 {
		total += max(until.Sub(time.Unix(0, since)), 0)
	}
	return total.Round(time.Second)
}
