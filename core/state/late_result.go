package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// A silent node's jobs are presumed lost. If the node returns with the result of one, that replaces the NODE_FAIL.

// lateResultReason is the reason of the event that gives an attempt its second end.
const lateResultReason = "late_result"

// PresumedLost returns the NODE_FAIL record that a report would replace, or nil. Only the record's first node knows
// the result.
func (v *View) PresumedLost(report core.JobReport) *core.Job {
	if !isOwnResult(report) || !v.Has(feature.Results) {
		return nil
	}
	return presumedLost(v.tables, report)
}

// isOwnResult reports whether a script ran and ended without an order from the controllers or a shutdown.
func isOwnResult(report core.JobReport) bool {
	switch report.State {
	case core.JobCompleted, core.JobTimeout, core.JobOutOfMemory:
		return true
	case core.JobFailed:
		return report.Reason != core.ReasonJobLaunchFailure && !report.KilledAsByShutdown()
	}
	return false
}

func presumedLost(t tables, report core.JobReport) *core.Job {
	lost := t.jobs.ids.get(report.Job)
	if lost == nil || lost.Attempt < report.Attempt {
		return nil
	}
	if lost.Attempt > report.Attempt || lost.StartedAt.IsZero() {
		lost = t.findAttempt(report.Job, report.Attempt)
	}
	switch {
	case lost == nil || !mayHaveResult(lost):
		return nil
	case len(lost.Placements) > 1 && report.State != core.JobCompleted: // the loss of its other nodes may be the cause
		return nil
	}
	return lost
}

// mayHaveResult reports whether a late result can replace the end of an attempt.
func mayHaveResult(ended *core.Job) bool {
	return ended.State == core.JobNodeFail && len(ended.Placements) > 0 && !ended.Interactive &&
		ended.CancelledBy == "" && !requeuedOnRequest(ended)
}

// findAttempt returns the newest record of an earlier attempt, or nil.
func (t tables) findAttempt(id core.JobID, number uint32) *core.Job {
	for ended := range reversed(t.attempts) {
		if ended.ID == id && ended.Attempt == number && !ended.StartedAt.IsZero() {
			return &ended.Job
		}
	}
	return nil
}

// awaitsResult reports whether a late result, its own or its leader's, would keep an attempt's job from running again.
func (e *entry) awaitsResult(ended *core.Job) bool {
	job, follows := e.job(ended.ID), e.has(feature.Ends) && ended.Spec.On().HetOffset > 0
	return e.has(feature.Results) && (mayHaveResult(ended) || follows) &&
		job != nil && job.State == core.JobPending && job.Attempt == ended.Attempt
}

// takeLateResult replaces a presumed NODE_FAIL by the report, and returns the jobs whose own records have changed.
// If the job has started again or was cancelled since, only the record of the attempt changes.
func (e *entry) takeLateResult(report core.JobReport) (corrected []core.JobID) {
	if !e.has(feature.Results) || !isOwnResult(report) {
		return nil
	}
	e.flush()
	lost := presumedLost(e.tables, report)
	if lost == nil || e.has(feature.Ends) && lost.Spec.On().HetOffset > 0 && lost != e.job(lost.ID) { // it follows its leader
		return nil
	}
	if !e.replaceEnd(lost, e.withResult(*lost, report)) {
		return nil
	}
	corrected = append(corrected, lost.ID)
	if leader := e.job(lost.ID); e.has(feature.Ends) && leader.HetLeader() == leader.ID {
		e.noteComponent(leader)
		for _, job := range e.components(leader)[1:] {
			if e.followLateResult(job, leader) {
				corrected = append(corrected, job.ID)
			}
		}
	}
	return corrected
}

// followLateResult gives a component the corrected result of its leader, and reports whether it has ended with that.
func (e *entry) followLateResult(job, leader *core.Job) bool {
	lost := job
	switch {
	case job.State == core.JobPending:
		lost = e.tables.findAttempt(job.ID, job.Attempt)
	case job.Result == core.JobNodeFail:
		e.editJob(job.ID).Result = 0 // followLeader sets it again
		return false
	case job.State != core.JobNodeFail:
		return false
	}
	if lost == nil {
		return false
	}
	result := *lost
	result.ModifyIndex = e.index
	if lost.State == core.JobNodeFail || lost.State == core.JobRequeued { // else it ended alone
		end := decided(leader.State, leader.Reason, leader.CodedMessage())
		end.ExitCode, end.Signal = leader.ExitCode, leader.Signal
		e.setResult(&result, end)
	}
	return e.replaceEnd(lost, result)
}

// replaceEnd corrects the record of an ended attempt, and reports whether that is now the job's own record.
func (e *entry) replaceEnd(lost *core.Job, result core.Job) bool {
	own, waits := lost == e.job(lost.ID), e.awaitsResult(lost)
	if !own {
		e.wrote(e.tables.attempts.remove(attemptKey(lost)), nil)
	}
	event := core.AutomationEvent{
		Kind: core.EventRequeued, Job: lost.ID, Attempt: lost.Attempt, Reason: lateResultReason,
		Split: true, RunSeconds: seconds(result.Elapsed(e.at) - lost.Elapsed(e.at)),
	}
	earlier := len(e.events)
	if own || waits {
		job := e.editJob(lost.ID)
		if waits {
			e.endAttempt(job, decided(core.JobCancelled, core.ReasonNone, core.Message{})) // the result replaces it
		}
		result.RequeuedBy, result.Priority, result.ArrayFailed = "", job.Priority, job.ArrayFailed
		*job, event.Kind = result, core.EventEnded
	} else {
		e.putAttempt(&attempt{result})
	}
	e.flush()
	if e.automated() {
		e.events = append(e.events[:earlier], event) // in the place of the event that the flush has derived
	}
	return own || waits
}

// withResult returns a NODE_FAIL record with the reported end, and corrects its payer's bill.
func (e *entry) withResult(job core.Job, report core.JobReport) core.Job {
	presumed := job.EndedAt
	if !report.EndedAt.IsZero() {
		job.EndedAt = earlier(later(report.EndedAt, job.StartedAt.Add(max(report.Ran, 0))), e.at)
	}
	pause := job.Paused()
	job.SetPause(core.Pause{Earlier: min(pause.Earlier, job.EndedAt.Sub(job.StartedAt)), Released: pause.Released, Backoff: pause.Backoff})
	if job.EndedAt.Before(presumed) {
		e.refund(&job, billed(&job), job.EndedAt, presumed)
	} else if e.billing {
		e.editBill(e.rules.Payer(job.Spec)).Cost += e.costBetween(&job, billed(&job), presumed, job.EndedAt)
	}
	job.ModifyIndex = e.index
	e.setResult(&job, endingOf(report))
	job.Placements = slices.Clone(job.Placements) // the last view has the old ones
	job.Placements[0].SystemTime, job.Placements[0].GPU = report.SystemTime, report.GPU
	job.Usage = usageWith(report.Usage, job.Placements)
	return job
}

func seconds(d time.Duration) uint64 { return uint64(max(d, 0) / time.Second) }
