package state

import "github.com/rowelhq/rowel/core"

// transition moves a job on. Callers know that the step is legal; if it is not, the
// state contradicts itself.
func (e *entry) transition(job *core.Job, next core.JobState) {
	if err := job.Transition(next); err != nil {
		e.breaks("%w", err)
	}
	e.noteComponent(job)
}

// end makes a staged record terminal, frees what it holds and lets go of its payload.
// How it ended besides, the caller has set or will set.
func (e *entry) end(job *core.Job, state core.JobState) {
	if job.EndHeld() { // a restore ends it
		e.takeHeldEnd(job)
		job.Result = 0
	}
	if job.State.Allocated() {
		e.free(job)
	}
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
}

// free gives back what a staged record holds.
func (e *entry) free(job *core.Job) {
	for _, placement := range job.Placements {
		placement.Resources = job.Holds(placement)
		e.release(placement)
	}
	e.countRunning(job, -1)
	e.noteFreed(job)
	e.giveBack(e.takesOf(job))
	e.charge(job, ends)
}

func (e *entry) release(placement core.Placement) {
	if known := e.node(placement.Node); known == nil || known.Jobs == 0 || !placement.FitsIn(known.Allocated) {
		e.breaks("node %s has not allocated the %v that a job releases", placement.Node, placement.Resources)
		return
	}
	node := e.editNode(placement.Node)
	node.Allocated = node.Allocated.Minus(placement.Resources)
	node.Jobs--
	if node.Jobs == 0 && e.level >= core.OperatorActionsLevel {
		node.LastBusyAt = e.at
	}
}
