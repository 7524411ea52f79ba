// Package lifecycle ends, requeues and suspends jobs, whatever the cause. EndAttempt is the only way to end an attempt.
package lifecycle

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dependencies"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
	"github.com/rowelhq/rowel/core/state/internal/reservations"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Jobs is this part of the state machine for one log entry.
type Jobs struct {
	*db.Tx
	Dependencies *dependencies.Resolver
	Outbox       *outbox.Outbox
	Reservations *reservations.Checker
	Usage        *usage.Ledger

	unsettled []core.JobID // components whose state has changed
}

// endSource says how an end became known. An accepted cancellation outranks a report, which outranks an inference.
type endSource uint8

const (
	byReport    endSource = iota // of the job's first node
	byInference                  // from the silence or the reboot of a node
	byDecision                   // of the controller, for a pending job, or of a restore: nothing outranks it
)

// Ending is how an attempt has ended. A zero EndedAt means now.
type Ending struct {
	core.JobReport
	why    core.Message // replaces the report's Message
	source endSource

	replaced bool // see Replaced

	Waived  bool // a lost cluster has waived the attempt's bill
	Requeue bool // the job is pending again; EndAttempt decides that, unless the source is byDecision
}

func endingOf(report core.JobReport) Ending {
	return Ending{JobReport: report, why: core.Text(report.Message)}
}

// Decided returns an end that the controller has decided, and that nothing outranks.
func Decided(state core.JobState, reason core.Reason, why core.Message) Ending {
	return Ending{JobReport: core.JobReport{State: state, Reason: reason}, why: why, source: byDecision}
}

// Replaced returns the end of a record that the caller then overwrites with one in the given state.
func Replaced(by core.JobState) Ending {
	end := Decided(core.JobCancelled, core.ReasonNone, core.Message{}) // every unfinished job can take this state
	end.replaced = by != core.JobCancelled && by != core.JobDeadline
	return end
}

// EndAttempt is the only way to end or requeue a job; job is the transaction's writable copy. It settles the job's
// resources, limits and bill. Its dependents, components, events and history follow from the record when the entry commits.
func (j *Jobs) EndAttempt(job *core.Job, end Ending) {
	succeeded := false
	if j.lostWithCluster(job, end) {
		end.EndedAt = j.LastSavedAt(job)
	}
	if j.lostInOutage(job, end) || j.followsLossInOutage(job) {
		end.EndedAt, end.Ran = j.LastSavedAt(job), 0
	}
	switch end.source {
	case byReport:
		end, succeeded = j.ReportedEnd(job, end)
	case byInference:
		end = j.inferredEnd(job, end)
	case byDecision:
		if job.EndHeld() {
			j.takeHeldEnd(job)
			job.Result = 0
		}
		end.EndedAt = j.Usage.Backdate(job, end.JobReport)
	}
	j.settleFailure(job, end)
	if end.Requeue {
		j.requeue(job, end)
		j.awaitTableTime(job)
		return
	}
	forGood := (end.State == core.JobCancelled && !end.replaced) || end.State == core.JobDeadline
	if forGood || job.Spec.NoRequeue {
		j.disableTableEntry(job)
	}
	j.makeFinal(job, end.State, end.EndedAt)
	if pause := job.Paused(); succeeded {
		pause.PreemptedBy = 0
		job.SetPause(pause)
	}
	j.SetResult(job, end)
	if end.source == byReport {
		job.Usage = usageWith(end.Usage, job.Placements)
	}
}

// SetResult gives the record of an ended attempt its state, reason and exit status. Programs take the status 0:0 for
// success. As in Slurm, the only other job that has it was cancelled by a user before it started.
func (j *Jobs) SetResult(job *core.Job, end Ending) {
	const sigterm = 15
	job.State, job.ExitCode, job.Signal = end.State, end.ExitCode, end.Signal
	j.Explain(job, end.Reason, end.why)
	terminated := []core.JobState{core.JobCancelled, core.JobTimeout, core.JobPreempted, core.JobRequeued}
	switch started := !job.StartedAt.IsZero(); {
	case !j.Has(feature.Ends), job.State == core.JobCompleted, job.ExitCode != 0, job.Signal != 0:
	case started && slices.Contains(terminated, job.State):
		job.Signal = sigterm
	case job.CancelledBy == "":
		job.ExitCode = 1
	}
}

// Transition moves a job on. Callers know that the step is legal; if it is not, the
// state contradicts itself.
func (j *Jobs) Transition(job *core.Job, next core.JobState) {
	if err := job.Transition(next); err != nil {
		j.Fail("%w", err)
	}
	j.NoteComponent(job)
}

// makeFinal is the part of EndAttempt that frees what a job holds and lets go of its payload.
func (j *Jobs) makeFinal(job *core.Job, state core.JobState, at time.Time) {
	before := job.Paused()
	if job.State.Allocated() {
		j.free(job)
	}
	j.Renumber(job)
	j.Usage.Release(j.Usage.QueuedOf(job))
	j.Transition(job, state)
	job.EndedAt = j.At
	j.endSuspension(job)
	EndRecovery(job)
	job.ArrayRunning = 0
	job.Held = core.NotHeld
	job.Awaits = nil
	if pause := job.Paused(); pause.Next != (core.NextAttempt{}) {
		pause.Next = core.NextAttempt{}
		job.SetPause(pause)
	}
	j.StartedOrEnded = append(j.StartedOrEnded, job.ID)
	j.ReleasePayload(job)
	if at.Before(j.At) {
		j.Usage.SetPastEnd(job, before, at)
	}
}

// Renumber gives a job that ends while it waits after a requeue the attempt that it would have started from. The
// history may have its next one from before a restore.
func (j *Jobs) Renumber(job *core.Job) {
	if job.StartedAt.IsZero() && job.Attempt > 0 && j.Has(feature.Ends) {
		job.Attempt = max(job.Attempt, j.Restores*core.AttemptsBetweenRestores)
	}
}

// free gives back what a staged record holds.
func (j *Jobs) free(job *core.Job) {
	j.ReleaseNodes(job)
	j.CountRunning(job, -1)
	j.noteFreed(job)
	j.Usage.Release(j.Usage.TakesOf(job))
	j.Usage.Charge(job, usage.ChargeEnds)
}

// ReleaseNodes frees the resources that a job still holds on its nodes.
func (j *Jobs) ReleaseNodes(job *core.Job) {
	for _, placement := range job.Placements {
		j.release(job, placement)
	}
}

// releaseEarly frees a node on which nothing is left of a job that is COMPLETING elsewhere.
func (j *Jobs) releaseEarly(job *core.Job, placement *core.Placement, _ core.NodeUsage) {
	j.release(job, *placement)
	placement.Released = true
}

func (j *Jobs) release(job *core.Job, placement core.Placement) {
	if placement.Released {
		return
	}
	placement.Resources = job.Holds(placement)
	if known := j.Node(placement.Node); known == nil || known.Jobs == 0 || !placement.FitsIn(known.Allocated) {
		j.Fail("node %s has not allocated the %v that a job releases", placement.Node, placement.Resources)
		return
	}
	node := j.EditNode(placement.Node)
	node.Allocated = node.Allocated.Minus(placement.Resources)
	node.Jobs--
	if node.Jobs == 0 && j.Has(feature.OperatorActions) {
		node.LastBusyAt = j.At
	}
}

// keepAttempt notes how the attempt of a staged record went that is about to be queued again.
func (j *Jobs) keepAttempt(job *core.Job, end Ending) {
	if !j.Has(feature.Attempts) {
		return
	}
	ended := &db.Attempt{Job: *job}
	j.SetResult(&ended.Job, end)
	ended.EndedAt, ended.Usage = cmp.Or(end.EndedAt, j.At), usageWith(end.Usage, job.Placements)
	ended.Held, ended.RequeuedBy = core.NotHeld, cmp.Or(job.RequeuedBy, db.RequeuedByController)
	pause := ended.Paused()
	pause.Next = core.NextAttempt{}
	ended.SetPause(pause)
	j.PutAttempt(ended)
}
