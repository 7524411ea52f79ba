package dispatch

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// stopJobsForShutdown stops the jobs that need this node, and whose script runs on another. The node itself can end only their
// tasks, and they may have none there. The next heartbeat repeats it if the queue of reports is full.
func (s *session) stopJobsForShutdown() {
	view := s.term.view()
	for job := range view.JobsOn(s.node) {
		if !isUnstopped(job) || survivesLoss(job, s.node) {
			continue
		}
		if job.BatchHost() == s.node { // a component reports its own end only after its tasks'
			job = managing(view, job)
		}
		if !isUnstopped(job) || job.BatchHost() == s.node {
			continue
		}
		report := core.JobReport{
			Job: job.ID, Attempt: job.Attempt, State: core.JobNodeFail, Reason: core.ReasonNodeDown, FaultyNode: s.node,
			Message: s.node + " was shut down while the job ran",
		}
		s.term.reports.add(queuedReport{report: report, from: s, kind: jobEnd, more: true}) // the node expects no acknowledgement
	}
}

// blameShutdown makes a node failure of a job that has ended by itself while a node that it needs shuts down. Its script may have
// seen only that the tasks there were terminated, or that they saved a checkpoint and exited with 0.
func (s *session) blameShutdown(view *state.View, job *core.Job, report core.JobReport) core.JobReport {
	endedByItself := report.State == core.JobFailed || report.State == core.JobCompleted
	if !endedByItself || job.BatchHost() != s.node {
		return withFailedNode(report, "", "")
	}
	nodes := neededByAllComponents(view, job)
	if report.State == core.JobCompleted {
		nodes = nodes[1:] // its own shim knows whether the script had ended before the signal
	}
	if node := s.term.avoided.ShuttingDown(nodes); node != "" {
		report.State, report.Reason = core.JobNodeFail, core.ReasonNodeDown
		report.Message = node + " was shut down while the job ran"
		return withFailedNode(report, node, core.CauseDown)
	}
	return believeSrun(view, job, report)
}

// believeSrun makes a node failure of a job whose srun has heard of a shutdown.
func believeSrun(view *state.View, job *core.Job, report core.JobReport) core.JobReport {
	if !hasHeardOfShutdown(report) {
		return withFailedNode(report, "", "")
	}
	node := ""
	if report.Failure != nil && slices.Contains(neededByAllComponents(view, job), report.Failure.Node) {
		node = report.Failure.Node
	}
	report.State = core.JobNodeFail
	return withFailedNode(report, node, core.CauseUnconfirmedShutdown)
}

func hasHeardOfShutdown(report core.JobReport) bool {
	return report.State == core.JobFailed && report.Reason == core.ReasonNodeDown
}

func neededByAllComponents(view *state.View, job *core.Job) []string {
	nodes := job.NeededNodes()
	for id := range job.Components() {
		if component := view.Job(id); component != nil && id != job.ID && !endsAlone(component) {
			nodes = append(nodes, component.NeededNodes()...)
		}
	}
	return nodes
}

// endsAlone reports whether a job goes on without a later component, which has ended or is being stopped.
func endsAlone(component *core.Job) bool {
	hasTimedOut := component.State == core.JobTimeout || component.Result == core.JobTimeout
	return hasTimedOut || component.CancelledBy != ""
}

// withFailedNode replaces the node that a report names. Without a cause, a node failure is that of the reporting node.
func withFailedNode(report core.JobReport, node, cause string) core.JobReport {
	if report.Failure == nil && cause == "" {
		return report
	}
	var failure core.Failure
	if report.Failure != nil {
		failure = *report.Failure
	}
	failure.Node, failure.Cause = node, cause
	report.Failure = &failure
	return report
}
