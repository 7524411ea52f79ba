package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// endSource says how an end became known. An accepted cancellation outranks a report, which outranks an inference.
type endSource uint8

const (
	byReport    endSource = iota // of the job's first node
	byInference                  // from the silence or the reboot of a node
	byDecision                   // of the controller, for a pending job, or of a restore: nothing outranks it
)

// ending is how an attempt has ended. A zero EndedAt means now.
type ending struct {
	core.JobReport
	why    core.Message // replaces the report's Message
	source endSource

	requeue bool // the job is pending again; endAttempt decides that, unless the source is byDecision
}

func endingOf(report core.JobReport) ending {
	return ending{JobReport: report, why: core.Text(report.Message)}
}

func decided(state core.JobState, reason core.Reason, why core.Message) ending {
	return ending{JobReport: core.JobReport{State: state, Reason: reason}, why: why, source: byDecision}
}

// endAttempt is the only way to end or requeue a staged record. It settles the job's resources, limits and bill. Its
// dependents, components, events and history follow from the record when the entry commits.
func (e *entry) endAttempt(job *core.Job, end ending) {
	succeeded := false
	switch end.source {
	case byReport:
		end, succeeded = e.judgeReport(job, end)
	case byInference:
		end = e.judgeLoss(job, end)
	case byDecision:
		if job.EndHeld() {
			e.takeHeldEnd(job)
			job.Result = 0
		}
		end.EndedAt = e.backdate(job, end.JobReport)
	}
	if end.requeue {
		e.requeue(job, end)
		return
	}
	e.makeFinal(job, end.State, end.EndedAt)
	if pause := job.Paused(); succeeded {
		pause.PreemptedBy = 0
		job.SetPause(pause)
	}
	e.setResult(job, end)
	if end.source == byReport {
		job.Usage = usageWith(end.Usage, job.Placements)
	}
}

// setResult gives the record of an ended attempt its state, reason and exit status. Programs take the status 0:0 for
// success. As in Slurm, the only other job that has it was cancelled by a user before it started.
func (e *entry) setResult(job *core.Job, end ending) {
	const sigterm = 15
	job.State, job.ExitCode, job.Signal = end.State, end.ExitCode, end.Signal
	e.explain(job, end.Reason, end.why)
	terminated := []core.JobState{core.JobCancelled, core.JobTimeout, core.JobPreempted, core.JobRequeued}
	switch started := !job.StartedAt.IsZero(); {
	case !e.has(feature.Ends), job.State == core.JobCompleted, job.ExitCode != 0, job.Signal != 0:
	case started && slices.Contains(terminated, job.State):
		job.Signal = sigterm
	case job.CancelledBy == "":
		job.ExitCode = 1
	}
}

// transition moves a job on. Callers know that the step is legal; if it is not, the
// state contradicts itself.
func (e *entry) transition(job *core.Job, next core.JobState) {
	if err := job.Transition(next); err != nil {
		e.breaks("%w", err)
	}
	e.noteComponent(job)
}

// makeFinal is the part of endAttempt that frees what a job holds and lets go of its payload.
func (e *entry) makeFinal(job *core.Job, state core.JobState, at time.Time) {
	before := job.Paused()
	if job.State.Allocated() {
		e.free(job)
	}
	e.renumber(job)
	e.giveBack(e.queuedOf(job))
	e.transition(job, state)
	job.EndedAt = e.at
	e.awaken(job)
	endRecovery(job)
	job.ArrayRunning = 0
	job.Held = core.NotHeld
	job.Awaits = nil
	if pause := job.Paused(); pause.Next != (core.NextAttempt{}) {
		pause.Next = core.NextAttempt{}
		job.SetPause(pause)
	}
	e.happened = append(e.happened, job.ID)
	e.finish(job)
	if at.Before(e.at) {
		e.setPastEnd(job, before, at)
	}
}

// renumber gives a job that ends while it waits after a requeue the attempt that it would have started from. The
// history may have its next one from before a restore.
func (e *entry) renumber(job *core.Job) {
	if job.StartedAt.IsZero() && job.Attempt > 0 && e.has(feature.Ends) {
		job.Attempt = max(job.Attempt, e.restores*core.AttemptsBetweenRestores)
	}
}

// free gives back what a staged record holds.
func (e *entry) free(job *core.Job) {
	e.releaseNodes(job)
	e.countRunning(job, -1)
	e.noteFreed(job)
	e.giveBack(e.takesOf(job))
	e.charge(job, ends)
}

func (e *entry) releaseNodes(job *core.Job) {
	for _, placement := range job.Placements {
		e.release(job, placement)
	}
}

// releaseEarly frees a node on which nothing is left of a job that is COMPLETING elsewhere.
func (e *entry) releaseEarly(on core.NodeUsage) {
	job := e.job(on.Job)
	if job == nil || job.Attempt != on.Attempt || job.State != core.JobCompleting || placeOf(job, on.Node) < 0 {
		return
	}
	job = e.editJob(job.ID)
	job.Placements = slices.Clone(job.Placements) // the last view has the old ones
	placement := &job.Placements[placeOf(job, on.Node)]
	e.release(job, *placement)
	placement.Released = true
}

func (e *entry) release(job *core.Job, placement core.Placement) {
	if placement.Released {
		return
	}
	placement.Resources = job.Holds(placement)
	if known := e.node(placement.Node); known == nil || known.Jobs == 0 || !placement.FitsIn(known.Allocated) {
		e.breaks("node %s has not allocated the %v that a job releases", placement.Node, placement.Resources)
		return
	}
	node := e.editNode(placement.Node)
	node.Allocated = node.Allocated.Minus(placement.Resources)
	node.Jobs--
	if node.Jobs == 0 && e.has(feature.OperatorActions) {
		node.LastBusyAt = e.at
	}
}
