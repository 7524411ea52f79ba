package lifecycle

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// ReportJobs ends the jobs whose current attempt an agent saw end.
func (j *Jobs) ReportJobs(c core.ReportJobs) (core.Reported, error) {
	for _, report := range c.Reports {
		if !report.State.Terminal() || report.State == core.JobRequeued {
			return core.Reported{}, core.Refuse(core.Invalid, "report_state_invalid", report.Job, report.State)
		}
	}
	var reported core.Reported
	var corrected []*core.Job
	allHolders := j.endHolders()
	for _, report := range c.Reports {
		job := j.Job(report.Job)
		if job == nil || !job.State.Allocated() || job.Attempt != report.Attempt { // about an older attempt, or told already
			for _, id := range j.takeLateResult(report) {
				corrected, reported.Ended = append(corrected, j.Job(id)), append(reported.Ended, id)
			}
			continue
		}
		if job.EndHeld() { // told already
			continue
		}
		holders := allHolders
		if isFinalResult(report, j.Level) {
			job, holders = j.forgetLostNodes(job), withoutVerdicts(holders)
		}
		if isUntold(job, report) {
			j.tellOfFailedTask(job, holders)
		}
		job = j.noteReportedFailure(job, report)
		if job.InGrace() { // the signal may have ended it
			job = j.EditJob(job.ID)
			j.StopVictim(job)
		}
		if report.Completing {
			j.complete(job, report)
			continue
		}
		if report.Drain != "" {
			j.drainAsReported(job.Placements[0].Node, report)
		}
		if report.FaultyNode != "" && report.FaultyNode != job.Placements[0].Node && j.requeueAfterScript(job, report) {
			continue
		}
		if j.holdEnd(job, report, holders) {
			continue
		}
		j.EndAttempt(j.EditJob(report.Job), endingOf(report))
		reported.Ended = append(reported.Ended, report.Job)
		if isFinalResult(report, j.Level) && j.Job(report.Job).State.Terminal() {
			for _, id := range j.correctComponents(j.Job(report.Job)) {
				corrected, reported.Ended = append(corrected, j.Job(id)), append(reported.Ended, id)
			}
		}
	}
	j.Dependencies.ReopenAll(corrected)
	return reported, nil
}

// complete fixes the result of a job whose processes have exited. It keeps its resources until the final report.
func (j *Jobs) complete(job *core.Job, report core.JobReport) {
	if job.State == core.JobCompleting || report.Unstarted || report.State == core.JobNodeFail {
		return // a job that may be requeued can still be cancelled
	}
	job = j.EditJob(job.ID)
	j.Transition(job, core.JobCompleting)
	pause := job.Paused()
	pause.PreemptedBy = 0 // it had exited when it was suspended
	job.SetPause(pause)
	job.Result, job.ExitCode, job.Signal = report.State, report.ExitCode, report.Signal
	j.Explain(job, report.Reason, core.Text(report.Message))
}

// requeueAfterScript requeues a job that a node other than its first has failed, and reports false if
// the job is to end instead. The job stays COMPLETING until its script is gone, so attempts never overlap.
func (j *Jobs) requeueAfterScript(job *core.Job, report core.JobReport) bool {
	if job.State == core.JobCompleting {
		return true
	}
	isFinal := job.Spec.NoRequeue || (!report.Unstarted && !job.Spec.Requeue)
	hasLostNode := report.Reason == core.ReasonNodeDown && !report.Unstarted
	awaitsFirstNode := AwaitsScript(job, j.Level) && (isFinal || j.Has(feature.ReportedLosses))
	if hasLostNode && awaitsFirstNode {
		j.stopScript(job, core.Text(report.Message))
		return true
	}
	if isFinal {
		return false
	}
	job = j.EditJob(job.ID)
	j.Transition(job, core.JobCompleting)
	job.RequeuedBy = "agent"
	if report.State == core.JobBootFail && j.Has(feature.RemotePrologs) { // a failed prolog counts as on the first node
		job.FailedStarts = min(job.FailedStarts, 254) + 1
		if j.startsOf(job) >= *j.Rules.JobRules(job.Spec.Partition).MaxFailedStarts {
			job.Held = core.HeldByOperator
		}
	}
	j.Explain(job, report.Reason, core.Text(report.Message))
	return true
}

// drainAsReported takes a node out of service at its agent's word, unless it is already:
// a lasting reason that is there stays.
func (j *Jobs) drainAsReported(name string, report core.JobReport) {
	reason := report.Drain
	if node := j.Node(name); node == nil || node.HasLastingDrain() || (node.Drain && report.Survivors) {
		return
	}
	node := j.EditNode(name)
	node.Survivors = report.Survivors
	node.Drain, node.DrainReason, node.DrainedBy, node.ChangedAt = true, db.Shorten(reason, db.MaxMessageBytes), "agent", j.At
}

// startsOf returns the starts that count toward holding a job.
func (j *Jobs) startsOf(job *core.Job) uint32 {
	if !j.Has(feature.FailedStarts) {
		return j.legacyStarts(job)
	}
	return uint32(job.FailedStarts)
}

func notePlacementUsage(job *core.Job, report core.JobReport) {
	if report.SystemTime != 0 || report.GPU != (core.GPUUsage{}) || report.Counters != (core.Counters{}) {
		setPlacementUsage(job, report)
	}
}

func setPlacementUsage(job *core.Job, report core.JobReport) {
	job.Placements = slices.Clone(job.Placements) // the last view has the old ones
	first := &job.Placements[0]
	first.SystemTime, first.GPU, first.Counters = report.SystemTime, report.GPU, report.Counters
}

// ReportedEnd returns the end that a report means. A cancel or a requeue that was accepted stands,
// whatever the processes made of the signal.
func (j *Jobs) ReportedEnd(job *core.Job, report Ending) (_ Ending, succeeded bool) {
	lostNode, held, final := StoppedByNodeFailure(job), job.EndHeld(), j.hasCancelledComponent(job)
	if final {
		job.RequeuedBy = ""
	}
	if held {
		report = j.takeHeldEnd(job)
	}
	if job.Result != 0 { // whatever happened during the epilog
		report.State, report.Reason, report.why = job.Result, job.Reason, job.CodedMessage()
		report.ExitCode, report.Signal = job.ExitCode, job.Signal
		job.Result, job.ExitCode, job.Signal = 0, 0, 0
	}
	if report.Unstarted && report.FaultyNode == "" && j.Has(feature.FailedStarts) {
		job.FailedStarts = min(job.FailedStarts, 254) + 1
	}
	report.EndedAt = j.Usage.Backdate(job, report.JobReport)
	notePlacementUsage(job, report.JobReport)
	// A preempted script often saves a checkpoint and exits 0. An agent that measures the run tells that from a success.
	unprompted := job.Paused().PreemptedBy == 0 || report.Ran > 0 || job.Result != 0
	unprompted = unprompted && (job.Paused().PreemptedBy == 0 || job.Paused().Grace.Until.IsZero())
	unprompted = unprompted && job.Spec.On().HetOffset == 0 // such a component has no script
	succeeded = j.Has(feature.Results) && report.State == core.JobCompleted && unprompted && !db.RequeuedOnRequest(job)
	switch {
	case held: // the attempt keeps its result, also if it is requeued
	case succeeded: // the script exited by itself before an order to stop reached it
		job.RequeuedBy = ""
	case j.Has(feature.Results) && lostNode && job.CancelledBy == "" && !db.RequeuedOnRequest(job):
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
			if report.FaultyNode == "" && j.startsOf(job) >= *j.Rules.JobRules(job.Spec.Partition).MaxFailedStarts {
				job.Held = core.HeldByOperator
			}
		case report.State == core.JobNodeFail && job.Spec.Requeue:
			job.RequeuedBy = "agent"
		}
	}
	report.Requeue = job.RequeuedBy != ""
	if !report.Requeue && job.CancelledBy != "" {
		report.State = core.JobCancelled
	}
	return report, succeeded
}
