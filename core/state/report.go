package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// reportJobs ends the jobs whose current attempt an agent saw end.
func (e *entry) reportJobs(c core.ReportJobs) (core.Reported, error) {
	for _, report := range c.Reports {
		if !report.State.Terminal() || report.State == core.JobRequeued {
			return core.Reported{}, core.Refuse(core.Invalid, "report_state_invalid", report.Job, report.State)
		}
	}
	var reported core.Reported
	var corrected []*core.Job
	holders := e.endHolders()
	for _, report := range c.Reports {
		job := e.job(report.Job)
		if job == nil || !job.State.Allocated() || job.Attempt != report.Attempt { // about an older attempt, or told already
			for _, id := range e.takeLateResult(report) {
				corrected, reported.Ended = append(corrected, e.job(id)), append(reported.Ended, id)
			}
			continue
		}
		if job.EndHeld() { // told already
			continue
		}
		if job.InGrace() { // the signal may have ended it
			job = e.editJob(job.ID)
			e.stopVictim(job)
		}
		if report.Completing {
			e.complete(job, report)
			continue
		}
		if report.Drain != "" {
			e.drainAsReported(job.Placements[0].Node, report.Drain)
		}
		if report.FaultyNode != "" && report.FaultyNode != job.Placements[0].Node && e.requeueAfterScript(job, report) {
			continue
		}
		if e.holdEnd(job, report, holders) {
			continue
		}
		e.endAttempt(e.editJob(report.Job), endingOf(report))
		reported.Ended = append(reported.Ended, report.Job)
	}
	e.reopenDependencies(corrected)
	return reported, nil
}

// CompletingLevel is the feature level from which a job is COMPLETING while its epilogs run.
const CompletingLevel = feature.Completing

// complete fixes the result of a job whose processes have exited. It keeps its resources until the final report.
func (e *entry) complete(job *core.Job, report core.JobReport) {
	if job.State == core.JobCompleting || report.Unstarted || report.State == core.JobNodeFail {
		return // a job that may be requeued can still be cancelled
	}
	job = e.editJob(job.ID)
	e.transition(job, core.JobCompleting)
	pause := job.Paused()
	pause.PreemptedBy = 0 // it had exited when it was suspended
	job.SetPause(pause)
	job.Result, job.ExitCode, job.Signal = report.State, report.ExitCode, report.Signal
	e.explain(job, report.Reason, core.Text(report.Message))
}

// requeueAfterScript requeues a job that a node other than its first has failed, and reports false if
// the job is to end instead. The job stays COMPLETING until its script is gone, so attempts never overlap.
func (e *entry) requeueAfterScript(job *core.Job, report core.JobReport) bool {
	if job.State == core.JobCompleting {
		return true
	}
	if job.Spec.NoRequeue || !report.Unstarted && !job.Spec.Requeue {
		if report.Reason != core.ReasonNodeDown || report.Unstarted || !AwaitsScript(job, e.level) {
			return false
		}
		e.stopScript(job, core.Text(report.Message))
		return true
	}
	job = e.editJob(job.ID)
	e.transition(job, core.JobCompleting)
	job.RequeuedBy = "agent"
	if report.State == core.JobBootFail && e.has(feature.RemotePrologs) { // a failed prolog counts as on the first node
		job.FailedStarts = min(job.FailedStarts, 254) + 1
		if e.startsOf(job) >= *e.rules.JobRules(job.Spec.Partition).MaxFailedStarts {
			job.Held = core.HeldByOperator
		}
	}
	e.explain(job, report.Reason, core.Text(report.Message))
	return true
}

// drainAsReported takes a node out of service at its agent's word, unless it is already:
// the reason that is there stays.
func (e *entry) drainAsReported(name, reason string) {
	if node := e.node(name); node == nil || node.Drain {
		return
	}
	node := e.editNode(name)
	node.Drain, node.DrainReason, node.DrainedBy, node.ChangedAt = true, shorten(reason, maxMessageBytes), "agent", e.at
}

// startsOf returns the starts that count toward holding a job.
func (e *entry) startsOf(job *core.Job) uint32 {
	if !e.has(feature.FailedStarts) {
		return e.legacyStarts(job)
	}
	return uint32(job.FailedStarts)
}

// legacyStarts counts every start, as the levels below feature.FailedStarts do.
func (e *entry) legacyStarts(job *core.Job) uint32 {
	if !e.has(feature.StartCounts) {
		return job.Attempt
	}
	return job.Attempt % core.AttemptsBetweenRestores
}

func notePlacementUsage(job *core.Job, report core.JobReport) {
	if report.SystemTime != 0 || report.GPU != (core.GPUUsage{}) {
		job.Placements = slices.Clone(job.Placements) // the last view has the old ones
		job.Placements[0].SystemTime, job.Placements[0].GPU = report.SystemTime, report.GPU
	}
}

// judgeReport returns the end that a report means. A cancel or a requeue that was accepted stands,
// whatever the processes made of the signal.
func (e *entry) judgeReport(job *core.Job, report ending) (_ ending, succeeded bool) {
	lostNode, held, final := StoppedByNodeFailure(job), job.EndHeld(), e.hasCancelledComponent(job)
	if final {
		job.RequeuedBy = ""
	}
	if held {
		report = e.takeHeldEnd(job)
	}
	if job.Result != 0 { // whatever happened during the epilog
		report.State, report.Reason, report.why = job.Result, job.Reason, job.CodedMessage()
		report.ExitCode, report.Signal = job.ExitCode, job.Signal
		job.Result, job.ExitCode, job.Signal = 0, 0, 0
	}
	if report.Unstarted && report.FaultyNode == "" && e.has(feature.FailedStarts) {
		job.FailedStarts = min(job.FailedStarts, 254) + 1
	}
	report.EndedAt = e.backdate(job, report.JobReport)
	notePlacementUsage(job, report.JobReport)
	// A preempted script often saves a checkpoint and exits 0. An agent that measures the run tells that from a success.
	unprompted := job.Paused().PreemptedBy == 0 || report.Ran > 0 || job.Result != 0
	unprompted = unprompted && (job.Paused().PreemptedBy == 0 || job.Paused().Grace.Until.IsZero())
	unprompted = unprompted && job.Spec.On().HetOffset == 0 // such a component has no script
	succeeded = e.has(feature.Results) && report.State == core.JobCompleted && unprompted && !requeuedOnRequest(job)
	switch {
	case held: // the attempt keeps its result, also if it is requeued
	case succeeded: // the script exited by itself before an order to stop reached it
		job.RequeuedBy = ""
	case e.has(feature.Results) && lostNode && job.CancelledBy == "" && !requeuedOnRequest(job):
		report.State, report.Reason, report.why = core.JobNodeFail, job.Reason, job.CodedMessage()
		report.ExitCode, report.Signal = 0, 0
	case job.State == core.JobCompleting && job.Paused().PreemptedBy != 0:
		report.State = core.JobPreempted
	case job.RequeuedBy != "":
		report.State = core.JobRequeued
	}
	if job.RequeuedBy == "" && job.CancelledBy == "" && report.State != core.JobPreempted && !final {
		switch {
		case report.Unstarted && !job.Spec.NoRequeue:
			job.RequeuedBy = "agent"
			// The job itself may be the cause, and would take one node after the other out of service.
			if report.FaultyNode == "" && e.startsOf(job) >= *e.rules.JobRules(job.Spec.Partition).MaxFailedStarts {
				job.Held = core.HeldByOperator
			}
		case report.State == core.JobNodeFail && job.Spec.Requeue:
			job.RequeuedBy = "agent"
		}
	}
	report.requeue = job.RequeuedBy != ""
	if !report.requeue && job.CancelledBy != "" {
		report.State = core.JobCancelled
	}
	return report, succeeded
}
