package lifecycle

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// FailJobsOn ends or requeues the jobs of a node that is gone.
func (j *Jobs) FailJobsOn(node string, why core.Message) {
	j.FailJobsAsOf(node, why, time.Time{}, nil)
}

// FailJobsAsOf is FailJobsOn for a node that was lost at an earlier time; zero means now. The spooled attempts are
// left to the node's report.
func (j *Jobs) FailJobsAsOf(node string, why core.Message, lost time.Time, spooled []core.JobAttempt) {
	reported := map[core.JobAttempt]bool{}
	for _, attempt := range spooled {
		reported[attempt] = true
	}
	j.failJobs(node, why, lost, func(job *core.Job) bool { return reported[core.JobAttempt{Job: job.ID, Attempt: job.Attempt}] })
}

// FailJobsOfSilentNode is FailJobsAsOf for a node that has stopped responding. An end that is held open for a verdict
// stays so, since the node may be to blame for it.
func (j *Jobs) FailJobsOfSilentNode(node string, why core.Message, lost time.Time) {
	j.failJobs(node, why, lost, func(job *core.Job) bool { return job.EndHeld() && j.awaitsVerdict(job) })
}

// failJobs spares those of the jobs whose first node it is for which spared returns true.
func (j *Jobs) failJobs(node string, why core.Message, lost time.Time, spared func(*core.Job) bool) {
	j.Flush()
	for _, job := range slices.Collect(j.Tables.Jobs.On(node)) {
		first := job.Placements[0].Node == node
		switch {
		case first && spared(job):
		case !first && (job.Spec.On().NoKill || job.Result != 0 || job.Placements[db.PlaceOf(job, node)].Released):
		case !first && AwaitsScript(job, j.Level):
			j.noteFaultyNode(job.ID, node, core.CauseDown)
			j.stopScript(job, why)
		default:
			j.noteFaultyNode(job.ID, node, core.CauseDown)
			j.FailJob(job.ID, why, lost)
		}
	}
}

// AwaitsScript reports whether a job that loses a node other than its first keeps its allocation until the first node
// has reported. Its script may have succeeded already, and its tasks may be saving a checkpoint while their srun waits.
func AwaitsScript(job *core.Job, level uint32) bool {
	return level >= feature.ReportedLosses || (level >= feature.Results && !job.Interactive)
}

// stopScript has the first node end a job that has lost another node, unless the job is ending already.
func (j *Jobs) stopScript(job *core.Job, why core.Message) {
	if job.State == core.JobCompleting {
		return
	}
	job = j.EditJob(job.ID)
	j.Transition(job, core.JobCompleting)
	j.Explain(job, core.ReasonNodeDown, why)
	pause := job.Paused()
	pause.PreemptedBy = 0 // it may have been suspended for another job
	job.SetPause(pause)
	if job.Spec.Requeue {
		job.RequeuedBy = db.RequeuedByController
	}
}

// StoppedByNodeFailure reports whether a job is COMPLETING because a node other than its first has failed.
func StoppedByNodeFailure(job *core.Job) bool {
	return job.State == core.JobCompleting && job.Result == 0 && job.Reason == core.ReasonNodeDown &&
		job.RequeuedBy != db.RequeuedByAgent
}

// FailJob ends or requeues a job that has lost a node. A zero time means now.
func (j *Jobs) FailJob(id core.JobID, why core.Message, at time.Time) {
	job, end := j.EditJob(id), Ending{JobReport: core.JobReport{EndedAt: at}, why: why, source: byInference}
	if job.Result != 0 { // its first node has reported that much
		end.source = byReport
	}
	j.EndAttempt(job, end)
}

// inferredEnd is ReportedEnd for a job that has lost a node.
func (j *Jobs) inferredEnd(job *core.Job, end Ending) Ending {
	end.State, end.Reason = core.JobNodeFail, core.ReasonNodeDown
	end.EndedAt = j.Usage.Backdate(job, end.JobReport)
	switch {
	case job.CancelledBy != "" && j.Has(feature.Ends):
		end.State, end.Reason, job.RequeuedBy = core.JobCancelled, core.ReasonNone, ""
	case j.hasCancelledComponent(job):
		job.RequeuedBy = ""
	default:
		end.Requeue = job.RequeuedBy != "" || job.Spec.Requeue && job.CancelledBy == ""
	}
	return end
}
