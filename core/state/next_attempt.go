package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// A job's present attempt keeps its spec until it has exited, because usage and limits are counted by it. Holds and
// updates for the next attempt wait in core.Pause.Next.

// requeuing reports whether a job that holds resources will be pending next. find returns a record by its ID.
func requeuing(job *core.Job, level uint32, find func(core.JobID) *core.Job) bool {
	if level < feature.NextAttempts || !job.State.Allocated() {
		return false
	}
	if id := job.HetLeader(); id != 0 && id != job.ID {
		return find(id).State == core.JobPending || requeuing(find(id), level, find)
	}
	return job.State == core.JobCompleting && job.RequeuedBy != ""
}

// asPending returns a copy of a requeuing job as it will be.
func asPending(job *core.Job) *core.Job {
	next := *job
	next.State, next.Spec = core.JobPending, cmp.Or(job.Paused().Next.Spec, job.Spec)
	return &next
}

// editNext changes what waits for the next attempt of a record.
func (e *entry) editNext(id core.JobID, change func(*core.NextAttempt)) {
	job := e.editJob(id)
	pause := job.Paused()
	change(&pause.Next)
	job.SetPause(pause)
}

// updateNext applies an update to the next attempt of a requeuing job, or with dryRun only returns why it is refused.
func (e *entry) updateNext(job *core.Job, c *core.UpdateJobs, dryRun bool) error {
	pending := asPending(job)
	if err := updatable(pending, c, e.level); err != nil {
		return err
	}
	spec := updated(c, pending.Spec)
	pending.Spec = job.Spec // by which the job is counted in limits
	if err := e.refuseSpec(pending, spec, c); err != nil || dryRun {
		return err
	}
	e.editNext(job.ID, func(next *core.NextAttempt) { next.Spec = spec })
	setPriority(e.editJob(job.ID), spec, &c.Changes)
	return nil
}

// takeNextSpec gives a staged record that has become pending its updated spec.
func (e *entry) takeNextSpec(job *core.Job, spec *core.JobSpec) {
	old := job.Spec.On()
	e.respecify(job, spec)
	if !spec.On().Begin.Equal(old.Begin) {
		endBackoff(job)
	}
	same := func(a, b core.Dependency) bool { return a.String() == b.String() }
	if !slices.EqualFunc(spec.On().Dependencies, old.Dependencies, same) {
		job.Awaits = e.awaits(spec)
		e.dependent = append(e.dependent, job.ID)
	}
	e.tell(job)
}
