package lifecycle

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// The components of a heterogeneous job follow their leader: they end when it ends, and are requeued when it is. A
// component that fails stops the leader. All components are forgotten together, so each finds the others by ID.

// HoldPayload is what every component but the leader runs, with the leader's groups.
func HoldPayload(groups []uint32) core.Payload {
	return core.Payload{Argv: []string{core.HoldCommand}, Groups: groups}
}

// NoteComponent has SettleComponents look at the job of a record whose state changes.
func (j *Jobs) NoteComponent(job *core.Job) {
	if job.HetLeader() != 0 {
		j.unsettled = append(j.unsettled, job.ID)
	}
}

// HasUnsettled reports whether SettleComponents has work.
func (j *Jobs) HasUnsettled() bool { return len(j.unsettled) > 0 }

// SettleComponents passes each change of a component's state on to the rest of its job.
func (j *Jobs) SettleComponents() {
	for len(j.unsettled) > 0 {
		ids := slices.DeleteFunc(j.unsettled, func(id core.JobID) bool { return j.Job(id) == nil }) // forgotten in this entry
		j.unsettled = nil
		for _, id := range ids {
			if changed := j.Job(id); changed.HetLeader() != id {
				j.affectLeader(j.Job(changed.HetLeader()), changed)
			}
		}
		followed := map[core.JobID]bool{}
		for _, id := range ids {
			leader := j.Job(j.Job(id).HetLeader())
			if followed[leader.ID] {
				continue
			}
			followed[leader.ID] = true
			for _, job := range j.Components(leader)[1:] {
				j.followLeader(job, leader)
			}
		}
	}
}

// affectLeader ends a job of which a component can no longer start, and stops one that has lost a component. A running
// component that is cancelled or reaches its time limit ends alone.
func (j *Jobs) affectLeader(leader, changed *core.Job) {
	requeued := changed.State == core.JobPending || changed.RequeuedBy != ""
	failed := slices.Contains([]core.JobState{core.JobNodeFail, core.JobBootFail, core.JobFailed}, changed.State)
	switch why := core.NewMessage("component_ended", changed.DisplayID(), changed.State); {
	case changed.State.Terminal() && changed.StartedAt.IsZero():
		if leader.State == core.JobPending {
			j.endUnstarted(leader, changed)
		} else if !leader.State.Terminal() {
			j.Cancel(leader, cmp.Or(changed.CancelledBy, db.RequeuedByController))
		}
	case !db.HasProcesses(leader):
	case db.RequeuedOnRequest(changed):
		leader = j.EditJob(leader.ID)
		j.Transition(leader, core.JobCompleting)
		leader.RequeuedBy = changed.RequeuedBy
	case requeued && !leader.Spec.NoRequeue:
		j.stopScript(leader, core.NewMessage("component_requeued", changed.DisplayID()))
		j.EditJob(leader.ID).RequeuedBy = db.RequeuedByController
	case requeued, failed:
		j.stopScript(leader, why)
	}
}

// followLeader brings a component in line with its leader.
func (j *Jobs) followLeader(job, leader *core.Job) {
	switch {
	case leader.State == core.JobPending && job.State.Terminal():
		j.Revive(j.EditJob(job.ID), core.NotHeld, db.RequeuedByController)
	case leader.State == core.JobPending && job.State.Allocated() && job.RequeuedBy == "" && job.CancelledBy == "":
		job = j.stopComponent(job)
		job.RequeuedBy, job.Result, job.ExitCode, job.Signal = db.RequeuedByController, 0, 0, 0
	case leader.State.Terminal() && job.State == core.JobPending:
		j.endUnstarted(job, leader)
	case leader.State.Terminal() && leader.StartedAt.IsZero():
		j.Cancel(job, cmp.Or(leader.CancelledBy, db.RequeuedByController))
	case j.awaitsVerdict(leader): // they keep their nodes for a rerun, and then share its end
	case (leader.State.Terminal() || leader.Result != 0) && job.State.Allocated() && job.Result == 0:
		job = j.stopComponent(job)
		job.Result, job.ExitCode, job.Signal = cmp.Or(leader.Result, leader.State), leader.ExitCode, leader.Signal
		job.RequeuedBy, job.CancelledBy = "", cmp.Or(job.CancelledBy, leader.CancelledBy)
		j.Explain(job, leader.Reason, leader.CodedMessage())
	}
}

// stopComponent has the node of a component end it, and returns its staged record.
func (j *Jobs) stopComponent(job *core.Job) *core.Job {
	job = j.EditJob(job.ID)
	if job.State != core.JobCompleting {
		j.Transition(job, core.JobCompleting)
		pause := job.Paused()
		pause.PreemptedBy = 0 // it may have been suspended for another job
		job.SetPause(pause)
		job.Held = core.NotHeld
	}
	return job
}

// endUnstarted ends a pending component because another has ended.
func (j *Jobs) endUnstarted(job, cause *core.Job) {
	state := core.JobCancelled
	if cause.State == core.JobDeadline {
		state = core.JobDeadline
	}
	job = j.EditJob(job.ID)
	job.CancelledBy = cause.CancelledBy
	j.EndAttempt(job, Decided(state, cause.Reason, core.NewMessage("component_ended", cause.DisplayID(), cause.State)))
}

// hasCancelledComponent reports whether a node failure must not requeue a component's job, because a cancelled
// component would run again. A requeue that was ordered, or that has begun, goes on.
func (j *Jobs) hasCancelledComponent(job *core.Job) (cancelled bool) {
	for _, other := range j.Components(job) {
		ordered := !slices.Contains([]string{"", db.RequeuedByController, db.RequeuedByAgent}, other.RequeuedBy)
		if other.State == core.JobPending || ordered {
			return false
		}
		cancelled = cancelled || other.CancelledBy != ""
	}
	return cancelled && j.Has(feature.Ends)
}

// WithComponents returns the IDs of a job and of its other components that have processes.
func (j *Jobs) WithComponents(job *core.Job) []core.JobID {
	ids := []core.JobID{job.ID}
	for _, other := range j.Components(job) {
		if other.ID != job.ID && db.HasProcesses(other) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}
