package lifecycle

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// A silent node's jobs are presumed lost. If the node returns with the result of one, that replaces the NODE_FAIL.

// lateResultReason is the reason of the event that gives an attempt its second end.
const lateResultReason = "late_result"

// IsOwnResult reports whether a script ran and ended without an order from the controllers or a shutdown.
func IsOwnResult(report core.JobReport) bool {
	switch report.State {
	case core.JobCompleted, core.JobTimeout, core.JobOutOfMemory:
		return true
	case core.JobFailed:
		return report.Reason != core.ReasonJobLaunchFailure && !report.KilledAsByShutdown()
	}
	return false
}

// MayBeLateResult reports whether a report is of a kind that replaces a presumed loss. No shutdown has sent the signal of a
// final one.
func MayBeLateResult(report core.JobReport, level uint32) bool {
	isOwn := IsOwnResult(report) || (isFinalResult(report, level) && report.KilledAsByShutdown())
	return isOwn && level >= feature.Results
}

// PresumedLost returns the NODE_FAIL record that a script's own result would replace, or nil.
func PresumedLost(t db.Tables, level uint32, report core.JobReport) *core.Job {
	lost := t.Jobs.ByID.Get(report.Job)
	if lost == nil || lost.Attempt < report.Attempt {
		return nil
	}
	if lost.Attempt > report.Attempt || lost.StartedAt.IsZero() {
		lost = t.FindAttempt(report.Job, report.Attempt)
	}
	switch {
	case lost == nil || !db.MayHaveResult(lost):
		return nil
	case report.State == core.JobCompleted, isFinalResult(report, level):
	case len(lost.Placements) > 1: // the loss of its other nodes may be the cause
		return nil
	case level >= feature.ReportedLosses && hasLostComponent(lost):
		return nil
	}
	return lost
}

// hasLostComponent reports whether the leader of a heterogeneous job has failed with another component's node.
func hasLostComponent(leader *core.Job) bool {
	failure := leader.Failed()
	return leader.HetLeader() == leader.ID && failure.Cause != "" && failure.Node != leader.BatchHost()
}

// AwaitsResult reports whether a late result, its own or its leader's, would keep an attempt's job from running again.
func (j *Jobs) AwaitsResult(ended *core.Job) bool {
	job, follows := j.Job(ended.ID), j.Has(feature.Ends) && ended.Spec.On().HetOffset > 0
	return j.Has(feature.Results) && (db.MayHaveResult(ended) || follows) &&
		job != nil && job.State == core.JobPending && job.Attempt == ended.Attempt
}

// takeLateResult replaces a presumed NODE_FAIL by the report, and returns the jobs whose own records have changed.
// If the job has started again or was cancelled since, only the record of the attempt changes.
func (j *Jobs) takeLateResult(report core.JobReport) (corrected []core.JobID) {
	if !MayBeLateResult(report, j.Level) {
		return nil
	}
	j.Flush()
	lost := PresumedLost(j.Tables, j.Level, report)
	if lost == nil || j.Has(feature.Ends) && lost.Spec.On().HetOffset > 0 && lost != j.Job(lost.ID) { // it follows its leader
		return nil
	}
	if !j.ReplaceEnd(lost, j.withResult(*lost, report)) {
		return nil
	}
	return append([]core.JobID{lost.ID}, j.correctComponents(j.Job(lost.ID))...)
}

// correctComponents gives the result of a job that has ended to those of its other components that were presumed lost, and
// returns those that have ended with that.
func (j *Jobs) correctComponents(leader *core.Job) (corrected []core.JobID) {
	if !j.Has(feature.Ends) || leader.HetLeader() != leader.ID {
		return nil
	}
	j.NoteComponent(leader)
	for _, job := range j.Components(leader)[1:] {
		if j.followLateResult(job, leader) {
			corrected = append(corrected, job.ID)
		}
	}
	return corrected
}

// followLateResult gives a component the corrected result of its leader, and reports whether it has ended with that.
func (j *Jobs) followLateResult(job, leader *core.Job) bool {
	lost := job
	switch {
	case job.State == core.JobPending:
		lost = j.Tables.FindAttempt(job.ID, job.Attempt)
	case job.Result == core.JobNodeFail:
		j.EditJob(job.ID).Result = 0 // followLeader sets it again
		return false
	case job.State != core.JobNodeFail:
		return false
	}
	if lost == nil {
		return false
	}
	result := *lost
	result.ModifyIndex = j.Index
	if lost.State == core.JobNodeFail || lost.State == core.JobRequeued { // else it ended alone
		if rebuild, found := j.Rebuild.FromSaveAt(lost.EndedAt); found && j.Has(feature.RebuildRecords) {
			heldUntil := db.Earlier(leader.EndedAt, rebuild.At) // it had its nodes at least until the rebuild
			j.correctEnd(&result, core.JobReport{EndedAt: heldUntil, Suspended: leader.Paused().Earlier})
		}
		end := Decided(leader.State, leader.Reason, leader.CodedMessage())
		end.ExitCode, end.Signal = leader.ExitCode, leader.Signal
		j.SetResult(&result, end)
	}
	return j.ReplaceEnd(lost, result)
}

// ReplaceEnd corrects the record of an ended attempt, and reports whether that is now the job's own record.
func (j *Jobs) ReplaceEnd(lost *core.Job, result core.Job) bool {
	own, waits := lost == j.Job(lost.ID), j.AwaitsResult(lost)
	if !own {
		j.Rehash(j.Tables.Attempts.Remove(db.AttemptKey(lost)), nil)
	}
	event := core.AutomationEvent{
		Kind: core.EventRequeued, Job: lost.ID, Attempt: lost.Attempt, Reason: lateResultReason,
		Split: true, RunSeconds: db.Seconds(result.BilledTime(j.At) - lost.BilledTime(j.At)),
	}
	earlier := len(j.Events)
	if own || waits {
		job := j.EditJob(lost.ID)
		if waits {
			j.EndAttempt(job, Replaced(result.State))
		}
		result.RequeuedBy, result.Priority, result.ArrayFailed = "", job.Priority, job.ArrayFailed
		*job, event.Kind = result, core.EventEnded
	} else {
		j.PutAttempt(&db.Attempt{Job: result})
	}
	j.Flush()
	if j.Outbox.Automated() {
		j.Events = append(j.Events[:earlier], event) // in the place of the event that the flush has derived
	}
	return own || waits
}

// withResult returns a NODE_FAIL record with the reported result.
func (j *Jobs) withResult(job core.Job, report core.JobReport) core.Job {
	j.correctEnd(&job, report)
	job.ModifyIndex = j.Index
	j.SetResult(&job, endingOf(report))
	setPlacementUsage(&job, report)
	job.Usage = usageWith(report.Usage, job.Placements)
	return job
}

// correctEnd gives the copy of a record the reported time of its end, and corrects its payer's bill.
func (j *Jobs) correctEnd(job *core.Job, report core.JobReport) {
	presumed, billed := job.EndedAt, job.Ran(job.EndedAt)
	if job.Failed().Waived { // nothing is billed so far
		presumed, billed = presumed.Add(-job.Elapsed(presumed)), 0
	}
	if !report.EndedAt.IsZero() {
		job.EndedAt = db.Earlier(db.Later(report.EndedAt, job.StartedAt.Add(max(report.Ran, 0))), j.At)
	}
	pause := job.Paused()
	if report.Suspended > 0 && j.Has(feature.RebuildRecords) {
		pause.Earlier = min(report.Suspended, job.EndedAt.Sub(job.StartedAt))
		presumed = job.StartedAt.Add(billed + pause.Earlier) // the end for which its bill is right
	}
	job.SetPause(core.Pause{Earlier: min(pause.Earlier, job.EndedAt.Sub(job.StartedAt)), Released: pause.Released, Backoff: pause.Backoff})
	if job.EndedAt.Before(presumed) {
		j.Usage.Refund(job, usage.Billed(job), job.EndedAt, presumed)
	} else if j.Billing {
		j.Usage.EditBill(j.Rules.Payer(job.Spec)).Cost += j.Usage.CostBetween(job, usage.Billed(job), presumed, job.EndedAt)
	}
	job.SetFailure(withTasks(core.Failure{}, report.Failure))
}
