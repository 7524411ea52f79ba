package state

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// The components of a heterogeneous job follow their leader: they end when it ends, and are requeued when it is. A
// component that fails stops the leader. All components are forgotten together, so each finds the others by ID.

// holdPayload is what every component but the leader runs.
func holdPayload() core.Payload { return core.Payload{Argv: []string{core.HoldCommand}} }

// completeComponents gives submitted components the values that the whole job determines.
func completeComponents(submissions []core.Submission) {
	for i := range submissions {
		s := &submissions[i]
		if s.Spec.On().HetSize == 0 {
			continue
		}
		terms := *s.Spec.On()
		terms.EvenShares, s.Spec.Terms = true, &terms
		if terms.HetOffset == 0 {
			continue
		}
		leader, origin := &submissions[i-int(terms.HetOffset)].Spec, s.Spec.From()
		origin.Attached = false // the client attends the leader
		origin.Omitted = origin.Omitted&^core.OmittedRequeue | leader.From().Omitted&core.OmittedRequeue
		s.Spec.Origin, s.Payload = &origin, holdPayload()
		s.Spec.Requeue, s.Spec.NoRequeue, terms.MailOn = leader.Requeue, leader.NoRequeue, ""
	}
}

// components returns the records of a component's job, to read.
func (e *entry) components(job *core.Job) (all []*core.Job) {
	for id := range job.Components() {
		all = append(all, e.job(id))
	}
	return all
}

// noteComponent has settleComponents look at the job of a record whose state changes.
func (e *entry) noteComponent(job *core.Job) {
	if job.HetLeader() != 0 {
		e.unsettled = append(e.unsettled, job.ID)
	}
}

// hasUnsettled reports whether settleComponents has work.
func (e *entry) hasUnsettled() bool { return len(e.unsettled) > 0 }

// settleComponents passes each change of a component's state on to the rest of its job.
func (e *entry) settleComponents() {
	for len(e.unsettled) > 0 {
		ids := slices.DeleteFunc(e.unsettled, func(id core.JobID) bool { return e.job(id) == nil }) // forgotten in this entry
		e.unsettled = nil
		for _, id := range ids {
			if changed := e.job(id); changed.HetLeader() != id {
				e.affectLeader(e.job(changed.HetLeader()), changed)
			}
		}
		followed := map[core.JobID]bool{}
		for _, id := range ids {
			leader := e.job(e.job(id).HetLeader())
			if followed[leader.ID] {
				continue
			}
			followed[leader.ID] = true
			for _, job := range e.components(leader)[1:] {
				e.followLeader(job, leader)
			}
		}
	}
}

// affectLeader ends a job of which a component can no longer start, and stops one that has lost a component. A running
// component that is cancelled or reaches its time limit ends alone.
func (e *entry) affectLeader(leader, changed *core.Job) {
	requeued := changed.State == core.JobPending || changed.RequeuedBy != ""
	failed := slices.Contains([]core.JobState{core.JobNodeFail, core.JobBootFail, core.JobFailed}, changed.State)
	switch why := core.NewMessage("component_ended", changed.DisplayID(), changed.State); {
	case changed.State.Terminal() && changed.StartedAt.IsZero():
		if leader.State == core.JobPending {
			e.endUnstarted(leader, changed)
		} else if !leader.State.Terminal() {
			e.cancel(leader, cmp.Or(changed.CancelledBy, requeuedByController))
		}
	case !hasProcesses(leader):
	case requeuedOnRequest(changed):
		leader = e.editJob(leader.ID)
		e.transition(leader, core.JobCompleting)
		leader.RequeuedBy = changed.RequeuedBy
	case requeued && !leader.Spec.NoRequeue:
		e.stopScript(leader, core.NewMessage("component_requeued", changed.DisplayID()))
		e.editJob(leader.ID).RequeuedBy = requeuedByController
	case requeued, failed:
		e.stopScript(leader, why)
	}
}

// followLeader brings a component in line with its leader.
func (e *entry) followLeader(job, leader *core.Job) {
	switch {
	case leader.State == core.JobPending && job.State.Terminal():
		e.revive(e.editJob(job.ID), core.NotHeld, requeuedByController)
	case leader.State == core.JobPending && job.State.Allocated() && job.RequeuedBy == "" && job.CancelledBy == "":
		job = e.stopComponent(job)
		job.RequeuedBy, job.Result, job.ExitCode, job.Signal = requeuedByController, 0, 0, 0
	case leader.State.Terminal() && job.State == core.JobPending:
		e.endUnstarted(job, leader)
	case leader.State.Terminal() && leader.StartedAt.IsZero():
		e.cancel(job, cmp.Or(leader.CancelledBy, requeuedByController))
	case (leader.State.Terminal() || leader.Result != 0) && job.State.Allocated() && job.Result == 0:
		job = e.stopComponent(job)
		job.Result, job.ExitCode, job.Signal = cmp.Or(leader.Result, leader.State), leader.ExitCode, leader.Signal
		job.RequeuedBy, job.CancelledBy = "", cmp.Or(job.CancelledBy, leader.CancelledBy)
		e.explain(job, leader.Reason, leader.CodedMessage())
	}
}

// stopComponent has the node of a component end it, and returns its staged record.
func (e *entry) stopComponent(job *core.Job) *core.Job {
	job = e.editJob(job.ID)
	if job.State != core.JobCompleting {
		e.transition(job, core.JobCompleting)
		pause := job.Paused()
		pause.PreemptedBy = 0 // it may have been suspended for another job
		job.SetPause(pause)
		job.Held = core.NotHeld
	}
	return job
}

// endUnstarted ends a pending component because another has ended.
func (e *entry) endUnstarted(job, cause *core.Job) {
	state := core.JobCancelled
	if cause.State == core.JobDeadline {
		state = core.JobDeadline
	}
	job = e.editJob(job.ID)
	job.CancelledBy = cause.CancelledBy
	e.endAttempt(job, decided(state, cause.Reason, core.NewMessage("component_ended", cause.DisplayID(), cause.State)))
}

// hasCancelledComponent reports whether a node failure must not requeue a component's job, because a cancelled
// component would run again. A requeue that was ordered, or that has begun, goes on.
func (e *entry) hasCancelledComponent(job *core.Job) (cancelled bool) {
	for _, other := range e.components(job) {
		ordered := !slices.Contains([]string{"", requeuedByController, requeuedByAgent}, other.RequeuedBy)
		if other.State == core.JobPending || ordered {
			return false
		}
		cancelled = cancelled || other.CancelledBy != ""
	}
	return cancelled && e.has(feature.Ends)
}

// withComponents returns the IDs of a job and of its other components that have processes.
func (e *entry) withComponents(job *core.Job) []core.JobID {
	ids := []core.JobID{job.ID}
	for _, other := range e.components(job) {
		if other.ID != job.ID && hasProcesses(other) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// withoutPartialJobs removes from a list of records the components of jobs that have others outside it.
func withoutPartialJobs(jobs []*core.Job) []*core.Job {
	listed := map[core.JobID]uint32{}
	for _, job := range jobs {
		if leader := job.HetLeader(); leader != 0 {
			listed[leader]++
		}
	}
	return slices.DeleteFunc(jobs, func(job *core.Job) bool { return listed[job.HetLeader()] != job.Spec.On().HetSize })
}
