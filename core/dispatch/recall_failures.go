package dispatch

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// isOwnResult is state.IsOwnResult for a kept result. The node has not failed, so a signal is the job's own end: the agent
// and blameReboot make a node failure of one that a reboot has sent.
func isOwnResult(report core.JobReport) bool {
	return report.Ran != 0 && (state.IsOwnResult(report) || report.KilledAsByShutdown())
}

// interpretKept gives the kept result of a job's script the state and the failed node that the lost cluster's leader has
// given it, or would have. order has stopped the script, and may be nil.
func (r *recollection) interpretKept(job *core.Job, report core.JobReport, order *wire.Terminate) core.JobReport {
	isKnownGrace := job != nil && job.InGrace() // the state preempts it, whatever its exit status
	if isKnownGrace {
		report.Interrupted = false
	}
	isUnknownGrace := order.GetIsGrace() && !isKnownGrace
	isOvertaken := order.GetCancelledBy() != "" || isUnknownGrace || (order != nil && isInterrupted(report))
	if isOvertaken && isOwnResult(report) { // it has exited before the order could kill it
		report.State = core.JobCancelled
	}
	if !r.hasScript(job) || order.GetCancelledBy() != "" {
		return withFailedNode(report, "", "")
	}
	wasStopped := report.State == core.JobCancelled
	switch failed := order.GetFailure(); {
	case failed != nil && (wasStopped || report.State == core.JobFailed):
		report.State, report.Reason = core.JobNodeFail, core.ReasonNodeDown
		report.ExitCode, report.Signal = core.ExitFailure, 0
		return withFailedNode(report, cut(failed.GetNode(), core.MaxNameBytes), cut(failed.GetCause(), core.MaxNameBytes))
	case wasStopped && order.GetCause() == wire.KillCause_KILL_CAUSE_PREEMPTION:
		report.State = core.JobPreempted
	}
	return believeSrun(r.view, job, report)
}

func namesFailure(report core.JobReport) bool {
	return report.Failure != nil && report.Failure.Cause != ""
}

// addLoss ends a saved attempt that has failed with another node, or was preempted or requeued. It counts until the save.
// Left to the registration, it would be a failure of this node.
func (r *recollection) addLoss(report core.JobReport) {
	if !namesFailure(report) {
		report = withFailedNode(report, "", core.CauseDown)
	}
	report.State, report.Reason = core.JobNodeFail, core.ReasonNodeDown
	report.Final = false
	report.EndedAt, report.Ran = r.rebuild.SavedAt, 0
	r.reports = append(r.reports, report)
}

// addStops ends the saved attempts that the lost cluster had ordered to stop, unless their scripts have a result here.
func (r *recollection) addStops(recalled *wire.Recalled) {
	for _, order := range recalled.GetCancellations() {
		r.addStopOfScript(order)
		r.addStopOfTasks(order)
		r.addCancelledComponent(order)
	}
	for _, result := range recalled.GetResults() {
		r.addStopOfTasks(result.GetCancellation())
		r.addCancelledComponent(result.GetCancellation())
	}
}

// addCancelledComponent tells the state who has cancelled a later component. Its report says only CANCELLED, so a node failure
// would requeue the job with that component. order may be nil.
func (r *recollection) addCancelledComponent(order *wire.Terminate) {
	job := r.running(core.JobID(order.GetJob()), order.GetAttempt())
	if job == nil || r.hasScript(job) || order.GetCancelledBy() == "" {
		return
	}
	by := cut(order.GetCancelledBy(), core.MaxNameBytes)
	r.cancellations = append(r.cancellations, core.CancelJobs{JobSelection: core.SelectionOf(job), By: by})
}

// undisturbed returns the job of an order, which may be nil, if the state knows of no reason to end that attempt.
func (r *recollection) undisturbed(order *wire.Terminate) *core.Job {
	job := r.view.Job(core.JobID(order.GetJob()))
	if !isUnstopped(job) || job.Attempt != order.GetAttempt() || job.InGrace() {
		return nil
	}
	return job
}

// addStopOfScript takes in an order that a script has not obeyed yet. Its report will say only CANCELLED, which is right if a
// user has given that order.
func (r *recollection) addStopOfScript(order *wire.Terminate) {
	if job := r.undisturbed(order); r.hasScript(job) && order.GetCancelledBy() == "" {
		r.addLoss(r.interpretKept(job, core.JobReport{Job: job.ID, Attempt: job.Attempt, State: core.JobCancelled}, order))
	}
}

// addStopOfTasks takes in an order that has killed a job's tasks here. Its script's node may have missed that, and must not go
// on as if those had finished. If it has a result after all, that is final.
func (r *recollection) addStopOfTasks(order *wire.Terminate) {
	job, failed := r.undisturbed(order), order.GetFailure()
	if job == nil || r.hasScript(job) || !holdsNode(job, r.node) {
		return
	}
	if by := order.GetScriptCancelledBy(); by != "" {
		r.addCancellation(job, cut(by, core.MaxNameBytes))
		return
	}
	if failed == nil {
		return
	}
	report := core.JobReport{
		Job: job.ID, Attempt: job.Attempt, State: core.JobNodeFail, Reason: core.ReasonNodeDown, FaultyNode: r.node,
		Message: "the lost cluster had stopped it on " + r.node,
	}
	cause := cmp.Or(cut(failed.GetCause(), core.MaxNameBytes), core.CauseDown)
	r.reports = append(r.reports, withFailedNode(report, cut(failed.GetNode(), core.MaxNameBytes), cause))
}

// noteFailure gives the record of a launch the failure that its result names, if any.
func (r *recollection) noteFailure(launch *core.Job, report core.JobReport) {
	if !namesFailure(report) {
		return
	}
	failure := core.Failure{Node: report.Failure.Node, Cause: report.Failure.Cause}
	failure.Waived = failure.IsWaivedBy(r.view.Rules().JobRules(launch.Spec.Partition))
	launch.SetFailure(failure)
}
