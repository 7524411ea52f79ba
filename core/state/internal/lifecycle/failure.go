package lifecycle

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// An attempt's core.Failure is filled in as the facts arrive, and settled when the attempt ends.

// noteReportedFailure keeps what a report knows about the tasks and the faulty node, and returns the job's record.
func (j *Jobs) noteReportedFailure(job *core.Job, report core.JobReport) *core.Job {
	if !j.Has(feature.Failures) {
		return job
	}
	if report.Failure != nil {
		job = j.EditJob(job.ID)
		job.SetFailure(withTasks(job.Failed(), report.Failure))
	}
	if report.State == core.JobNodeFail {
		node, cause := cmp.Or(report.FaultyNode, job.BatchHost()), core.CauseDown
		if report.Unstarted {
			cause = core.CauseLaunch
		}
		if named := report.Failure; named != nil && named.Cause != "" && j.Has(feature.ReportedLosses) {
			node, cause = db.Shorten(named.Node, core.MaxNameBytes), db.Shorten(named.Cause, core.MaxNameBytes)
		}
		j.noteFaultyNode(job.ID, node, cause)
	}
	return j.Job(job.ID)
}

// withTasks adds the facts that an agent may report.
func withTasks(known core.Failure, reported *core.Failure) core.Failure {
	if reported != nil {
		known.First, known.OutputOffset, known.Silence = reported.First, reported.OutputOffset, reported.Silence
		known.First.Node = db.Shorten(known.First.Node, core.MaxNameBytes)
	}
	return known
}

// noteFaultyNode names the node that is about to end an attempt, unless another has failed earlier.
func (j *Jobs) noteFaultyNode(id core.JobID, node, cause string) {
	if failure := j.Job(id).Failed(); failure.Node == "" && j.Has(feature.Failures) {
		failure.Node, failure.Cause = node, cause
		j.EditJob(id).SetFailure(failure)
	}
}

// Blame makes an attempt the failure of a node. One whose end is held keeps its exit status, and one that runs is stopped
// and requeued.
func (j *Jobs) Blame(id core.JobID, node, cause, reason string) {
	job, why := j.EditJob(id), core.NewMessage("node_blamed", node, reason)
	failure := job.Failed()
	failure.Node, failure.Cause, failure.Blamed = node, cause, true
	failure.Evicted, failure.Verdict = !job.EndHeld(), core.Message{}
	job.SetFailure(failure)
	if failure.Evicted {
		j.stopScript(job, why)
		job.RequeuedBy = db.RequeuedByController
		return
	}
	job.Result = core.JobNodeFail
	j.Explain(job, core.ReasonNodeDown, why)
}

// NoteVerdict records why no node is blamed for an attempt, unless one is.
func (j *Jobs) NoteVerdict(job *core.Job, verdict core.Message) {
	failure := job.Failed()
	if failure.Node != "" || job.StartedAt.IsZero() {
		return
	}
	failure.Verdict = verdict.Shortened(db.MaxMessageBytes)
	j.EditJob(job.ID).SetFailure(failure)
}

// settleFailure brings a staged record's failure in line with how its attempt ends, and waives its bill if a node has
// failed its start, or the site has chosen that.
func (j *Jobs) settleFailure(job *core.Job, end Ending) {
	if !j.Has(feature.Failures) {
		return
	}
	failure := job.Failed()
	followsFault := job.Spec.On().HetOffset > 0 && failure.Node != ""
	survivedTask := failure.First.Node != "" && j.Has(feature.Verdicts)
	isWaivedStart := end.Unstarted && end.FaultyNode != "" && j.Has(feature.WaivedStarts)
	isWaived := isWaivedStart || (end.Waived && j.Has(feature.RebuildRecords))
	switch {
	case end.State == core.JobCompleted && !survivedTask:
		failure = core.Failure{}
	case end.State == core.JobCompleted, end.State != core.JobNodeFail && !followsFault:
		failure = withTasks(core.Failure{Verdict: failure.Verdict}, &failure)
	default:
		isWaived = isWaived || failure.IsWaivedBy(j.Rules.JobRules(job.Spec.Partition))
	}
	if isWaived && !job.StartedAt.IsZero() {
		failure.Waived = true
		running := *job
		running.Pause = nil // it may be suspended now
		j.Usage.Refund(job, usage.Billed(&running), end.EndedAt.Add(-job.Elapsed(end.EndedAt)), end.EndedAt)
	}
	if failure.Node != "" && j.Has(feature.Verdicts) {
		failure.Verdict = core.Message{}
		j.countFault(job, failure)
	}
	job.SetFailure(failure)
	isOfNode := failure.Node != "" || failure.Cause == core.CauseUnconfirmedShutdown
	for _, other := range j.Components(job) { // they end with it
		if isOfNode && other.ID != job.ID && other.State.Allocated() {
			j.noteFaultyNode(other.ID, failure.Node, failure.Cause)
		}
	}
}

// countFault adds an attempt to the record of its faulty node. A heterogeneous job counts once.
func (j *Jobs) countFault(job *core.Job, failure core.Failure) {
	if job.Spec.On().HetOffset > 0 || j.Node(failure.Node) == nil {
		return
	}
	node := j.EditNode(failure.Node)
	records := []core.FaultRecord{{Cause: failure.Cause, Attempts: 1, LastJob: job.ID, LastAt: j.At}}
	for _, earlier := range node.Faults {
		if earlier.Cause == failure.Cause {
			records[0].Attempts += earlier.Attempts
		} else if len(records) < core.MaxFaultRecords {
			records = append(records, earlier)
		}
	}
	node.Faults = records
}

// awaitsVerdict reports whether a job has failed, and an automation may yet blame one of its nodes.
func (j *Jobs) awaitsVerdict(job *core.Job) bool {
	if job.State != core.JobCompleting || job.Result == 0 || job.Result == core.JobCompleted || job.Interactive {
		return false
	}
	return slices.ContainsFunc(j.endHolders(), func(h endHolder) bool { return h.blames && h.name != core.ShadowSlot })
}
