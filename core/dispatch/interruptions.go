package dispatch

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// The other nodes of a job can kill its tasks before the first has the order, or while it is unreachable. The script then sees
// only that a step has failed, and may exit with any status. That status is not the job's result. The same holds for a
// script whose steps have had the signal of a grace time.

func isInterrupted(report core.JobReport) bool {
	return report.Interrupted && (report.State == core.JobCompleted || report.State == core.JobFailed)
}

// stopOrder returns the Terminate message for an attempt of a job, which may be nil. It names the user who has cancelled the
// script, and the node keeps that for a rebuild: the script's own node may never get its order.
func stopOrder(view *state.View, job *core.Job, run attempt, why string) *wire.ControllerMessage {
	m := terminate(run, why)
	if job == nil {
		return m
	}
	if script := managing(view, job); script.Attempt == run.number && script.RequeuedBy == "" {
		m.GetTerminate().ScriptCancelledBy = script.CancelledBy
	}
	return m
}

// withInterruption completes a Terminate message for a node without the job's script. If neither that script nor a user has
// ended the job, the node keeps the order for a rebuild, since the script's node may never get its own.
func withInterruption(job *core.Job, m *wire.ControllerMessage) *wire.ControllerMessage {
	order := m.GetTerminate()
	if job.Attempt != order.GetAttempt() { // it has started again
		order.Failure = &wire.Failure{}
		return m
	}
	switch cmp.Or(job.Result, job.State) {
	case core.JobCompleting, core.JobPending, core.JobNodeFail, core.JobPreempted, core.JobRequeued:
		if job.CancelledBy == "" {
			order.Failure = &wire.Failure{Node: job.Failed().Node, Cause: job.Failed().Cause}
		}
	}
	return m
}

// judgeInterruption replaces the result of a script whose step a controller may have killed. While no controller has stopped
// the attempt, its script decides what a lost step means.
func judgeInterruption(view *state.View, report core.JobReport) core.JobReport {
	wasInterrupted, job := isInterrupted(report), view.Job(report.Job)
	report.Interrupted = false
	if !wasInterrupted || job == nil {
		return report
	}
	isCurrent := job.Attempt == report.Attempt && job.State.Allocated()
	rebuild := view.Rebuild()
	switch {
	case isCurrent && job.Result != 0: // the state has taken its exit status
	case isCurrent && job.InGrace(): // the state preempts it, whatever its exit status
	case !isCurrent || job.State == core.JobCompleting:
		report.State = core.JobCancelled // as if the order had come first
	case !rebuild.At.IsZero() && !job.StartedAt.After(rebuild.SavedAt): // the backup lacks the lost cluster's orders
		return asLostWithTasks(report)
	}
	return report
}

// asLostWithTasks makes a node failure of an interrupted attempt. Only its own srun is a witness, so no bill is waived.
func asLostWithTasks(report core.JobReport) core.JobReport {
	report.State, report.Reason = core.JobNodeFail, core.ReasonNodeDown
	report.ExitCode, report.Signal = core.ExitFailure, 0
	report.Message = "a step was killed, or has lost its tasks on another node"
	return withFailedNode(report, "", core.CauseUnconfirmedShutdown)
}

// mayBeCutShort reports whether an attempt that began after the save has ended too late for its result to count. Each node
// kills its part when it registers. Unlike an interruption, this also covers older agents, and processes outside of steps.
func mayBeCutShort(view *state.View, job *core.Job, report core.JobReport) bool {
	hasOtherNodes := len(job.Placements) > 1 || job.HetLeader() != 0
	if !hasOtherNodes {
		return false
	}
	for rebuild := range view.Rebuild().All() {
		for _, restoredAt := range []time.Time{rebuild.FirstAt, rebuild.At} {
			if job.StartedAt.Before(restoredAt) && report.EndedAt.After(restoredAt) {
				return true
			}
		}
	}
	return false
}
