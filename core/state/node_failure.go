package state

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// ResultsLevel is the feature level from which the result of a job's script counts before a failure of its nodes.
const ResultsLevel = feature.Results

// The values of Job.RequeuedBy that name no user.
const (
	requeuedByController = "controller"
	requeuedByAgent      = "agent"
	requeuedByJobPrefix  = "job "
)

// requeuedOnRequest reports whether a user or the job itself asked for its requeue.
func requeuedOnRequest(job *core.Job) bool {
	by := job.RequeuedBy
	return by != "" && by != requeuedByController && by != requeuedByAgent &&
		!strings.HasPrefix(by, requeuedByJobPrefix) && !strings.HasPrefix(by, core.PluginUserPrefix)
}

// failJobsOn ends or requeues the jobs of a node that is gone.
func (e *entry) failJobsOn(node string, why core.Message) {
	e.failJobsAsOf(node, why, time.Time{}, nil)
}

// failJobsAsOf is failJobsOn for a node that was lost at an earlier time; zero means now. The spooled attempts are
// left to the node's report.
func (e *entry) failJobsAsOf(node string, why core.Message, lost time.Time, spooled []core.JobAttempt) {
	e.flush()
	reported := map[core.JobAttempt]bool{}
	for _, attempt := range spooled {
		reported[attempt] = true
	}
	for _, job := range slices.Collect(e.tables.jobs.on(node)) {
		first := job.Placements[0].Node == node
		switch {
		case first && reported[core.JobAttempt{Job: job.ID, Attempt: job.Attempt}]:
		case !first && (job.Spec.On().NoKill || job.Result != 0 || job.Placements[placeOf(job, node)].Released):
		case !first && AwaitsScript(job, e.level):
			e.stopScript(job, why)
		default:
			e.failJob(job.ID, why, lost)
		}
	}
}

// AwaitsScript reports whether a job that loses a node other than its first keeps its allocation until the first node
// has reported. Its script may have succeeded already.
func AwaitsScript(job *core.Job, level uint32) bool {
	return level >= feature.Results && !job.Interactive
}

// stopScript has the first node end a job that has lost another node, unless the job is ending already.
func (e *entry) stopScript(job *core.Job, why core.Message) {
	if job.State == core.JobCompleting {
		return
	}
	job = e.editJob(job.ID)
	e.transition(job, core.JobCompleting)
	e.explain(job, core.ReasonNodeDown, why)
	pause := job.Paused()
	pause.PreemptedBy = 0 // it may have been suspended for another job
	job.SetPause(pause)
	if job.Spec.Requeue {
		job.RequeuedBy = requeuedByController
	}
}

// StoppedByNodeFailure reports whether a job is COMPLETING because a node other than its first has failed.
func StoppedByNodeFailure(job *core.Job) bool {
	return job.State == core.JobCompleting && job.Result == 0 && job.Reason == core.ReasonNodeDown &&
		job.RequeuedBy != requeuedByAgent
}

// failJob ends or requeues a job that has lost a node. A zero time means now.
func (e *entry) failJob(id core.JobID, why core.Message, at time.Time) {
	job, end := e.editJob(id), ending{JobReport: core.JobReport{EndedAt: at}, why: why, source: byInference}
	if job.Result != 0 { // its first node has reported that much
		end.source = byReport
	}
	e.endAttempt(job, end)
}

// judgeLoss is judgeReport for a job that has lost a node.
func (e *entry) judgeLoss(job *core.Job, end ending) ending {
	end.State, end.Reason = core.JobNodeFail, core.ReasonNodeDown
	end.EndedAt = e.backdate(job, end.JobReport)
	switch {
	case job.CancelledBy != "" && e.has(feature.Ends):
		end.State, end.Reason, job.RequeuedBy = core.JobCancelled, core.ReasonNone, ""
	case e.hasCancelledComponent(job):
		job.RequeuedBy = ""
	default:
		end.requeue = job.RequeuedBy != "" || job.Spec.Requeue && job.CancelledBy == ""
	}
	return end
}
