package lifecycle

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
	"github.com/rowelhq/rowel/core/state/internal/reservations"
)

// requeue frees what a staged record held and makes it wait again. Its payload was kept
// for it, and the next start is another attempt; this one ended as end says.
func (j *Jobs) requeue(job *core.Job, end Ending) {
	backoff, next := j.backoffAfter(job, cmp.Or(end.EndedAt, j.At)), job.Paused().Next
	if !job.SubmittedAt.After(j.Rebuild.SavedAt) {
		backoff.Until = db.Later(backoff.Until, j.Rebuild.WaitUntil)
	}
	j.keepAttempt(job, end)
	j.free(job)
	j.Transition(job, core.JobPending)
	job.SetPause(core.Pause{
		Released: job.Paused().Released, Recovery: j.recoveryOf(job, end.State), Backoff: backoff, Rerun: j.rerunAfter(job, end),
		EarlierNodes: j.earlierNodesAfter(job),
	})
	job.Placements, job.Placed, job.StartedAt = nil, nil, time.Time{}
	db.ClearReason(job)
	if backoff.Until.After(j.At) {
		reason, why := job.TooEarly()
		j.Explain(job, reason, why)
	}
	ranIn := job.Spec.On().Reservation
	if next.Spec != nil {
		j.takeNextSpec(job, next.Spec)
	}
	reservations.LeaveMagneticReservation(job, ranIn)
	if next.Held > job.Held {
		j.Hold(job, next.Held, next.HeldBy)
	} else if job.Held != core.NotHeld {
		j.Hold(job, job.Held, job.RequeuedBy)
	}
	job.RequeuedBy = ""
	if end.Unstarted && job.Held != core.NotHeld {
		j.Explain(job, job.Reason, core.NewMessage("held_after_failed_starts", j.startsOf(job), end.why))
	}
}

// earlierNodesAfter returns core.Pause.EarlierNodes for the attempt after a job's present one.
func (j *Jobs) earlierNodesAfter(job *core.Job) string {
	if len(job.Placements) == 0 || !j.Has(feature.EarlierNodes) {
		return job.Paused().EarlierNodes
	}
	return core.FoldHosts(job.NodeNames())
}

// rerunAfter returns core.Pause.Rerun for the attempt after one that is being requeued.
func (j *Jobs) rerunAfter(job *core.Job, end Ending) core.Message {
	switch {
	case end.Unstarted: // it has not touched the output
		return job.Paused().Rerun
	case job.Failed().Blamed && j.Has(feature.Verdicts):
		return end.why
	}
	return core.Message{}
}

// backoffAfter returns the backoff of a job that is requeued, given the end of its last attempt.
func (j *Jobs) backoffAfter(job *core.Job, ended time.Time) core.Backoff {
	backoff := job.Paused().Backoff
	if !j.Has(feature.Backoff) || job.StartedAt.IsZero() { // it was cancelled while pending
		return backoff
	}
	return backoff.After(job.Ran(ended), ended, j.Rules.MaxRequeueDelay(job.Spec.Partition))
}

// EndBackoff ends the delay of a staged record whose begin time was updated. Its next requeue still waits longer.
func EndBackoff(job *core.Job) {
	pause := job.Paused()
	pause.Backoff.Until = time.Time{}
	job.SetPause(pause)
}

// Revive makes a staged record of a finished job pending again. The history keeps its end as an earlier attempt.
func (j *Jobs) Revive(job *core.Job, held core.Hold, by string) {
	ended := &db.Attempt{Job: *job}
	ended.RequeuedBy = by
	j.PutAttempt(ended)
	payload := j.EditPayload(job.PayloadID())
	if payload == nil { // that of a component is not kept
		var groups []uint32
		if leader := j.Payload(job.HetLeader()); leader != nil {
			groups = leader.Unpack().Groups
		}
		payload = j.AddPayload(job, new(HoldPayload(groups)))
	}
	payload.Unfinished, payload.Retired = payload.Unfinished+1, 0
	pause := core.Pause{Backoff: j.backoffAfter(job, job.EndedAt), EarlierNodes: j.earlierNodesAfter(job)}
	*job = core.Job{
		ID: job.ID, Spec: job.Spec, State: core.JobPending, Priority: job.Priority, Attempt: job.Attempt,
		ArrayID: job.ArrayID, ArrayIndex: job.ArrayIndex, SubmittedAt: job.SubmittedAt, ModifyIndex: job.ModifyIndex,
		ArrayFailed: job.ArrayFailed, Interactive: job.Interactive,
	}
	j.NoteComponent(job)
	reservations.LeaveMagneticReservation(job, job.Spec.On().Reservation)
	job.SetPause(pause)
	if origin := job.Spec.From(); origin.Attached { // its client has exited
		spec := *job.Spec
		origin.Attached = false
		spec.Origin, job.Spec = &origin, &spec
	}
	j.Counter.Take(j.Usage.QueuedOf(job))
	j.Dependencies.ForgetFailures()
	if job.Attempt == 0 { // its dependencies may never have been met
		if job.Awaits = j.Dependencies.Initial(job.Spec); job.Awaits != nil {
			j.ToReview = append(j.ToReview, job.ID)
		}
	}
	j.Dependencies.SetPendingReason(job)
	if held != core.NotHeld {
		j.Hold(job, held, by)
	}
}

// A job's present attempt keeps its spec until it has exited, because usage and limits are counted by it. Holds and
// updates for the next attempt wait in core.Pause.Next.

// Requeuing reports whether a job that holds resources will be pending next. find returns a record by its ID.
func Requeuing(job *core.Job, level uint32, find func(core.JobID) *core.Job) bool {
	if level < feature.NextAttempts || !job.State.Allocated() {
		return false
	}
	if id := job.HetLeader(); id != 0 && id != job.ID {
		return find(id).State == core.JobPending || Requeuing(find(id), level, find)
	}
	return job.State == core.JobCompleting && job.RequeuedBy != ""
}

// takeNextSpec gives a staged record that has become pending its updated spec.
func (j *Jobs) takeNextSpec(job *core.Job, spec *core.JobSpec) {
	old := job.Spec.On()
	j.Usage.SetSpec(job, spec)
	if !spec.On().Begin.Equal(old.Begin) {
		EndBackoff(job)
	}
	same := func(a, b core.Dependency) bool { return a.String() == b.String() }
	if !slices.EqualFunc(spec.On().Dependencies, old.Dependencies, same) {
		job.Awaits = j.Dependencies.Initial(spec)
		j.ToReview = append(j.ToReview, job.ID)
	}
	j.Dependencies.SetPendingReason(job)
}

// Hold holds a staged record that is pending.
func (j *Jobs) Hold(job *core.Job, kind core.Hold, by string) {
	job.Held = kind
	j.Explain(job, kind.Reason(), core.NewMessage("held", by))
}

// AheadPriority is the priority of a job that an automation has requeued ahead of the others.
const AheadPriority = math.MaxUint32 - 1

// recoveryOf returns what a staged record is owed when it is requeued.
func (j *Jobs) recoveryOf(job *core.Job, end core.JobState) core.Recovery {
	recovery := job.Paused().Recovery
	if end == core.JobNodeFail && recovery.Nodes == "" && outbox.Granted(j.Txn, core.ActionRequeue) {
		grace := *j.Rules.JobRules(job.Spec.Partition).RecoveryGrace
		recovery.Nodes, recovery.Until = HostsOf(job.Placements), j.At.Add(time.Duration(grace))
	}
	for _, other := range j.Components(job) { // the fault of one has stopped all
		if owed := other.Paused().Recovery; recovery.Nodes == "" && owed.Nodes != "" {
			recovery.Nodes, recovery.Until = HostsOf(job.Placements), owed.Until
		}
	}
	return recovery
}

// EndRecovery is called when a staged record starts or ends.
func EndRecovery(job *core.Job) {
	pause := job.Paused()
	if pause.Recovery == (core.Recovery{}) {
		return
	}
	if job.Priority == AheadPriority {
		job.Priority = cmp.Or(pause.Recovery.Priority, job.Priority)
	}
	pause.Recovery = core.Recovery{}
	job.SetPause(pause)
}

// HostsOf returns the nodes of placements as a host list.
func HostsOf(placements []core.Placement) string {
	names := make([]string, len(placements))
	for i := range placements {
		names[i] = placements[i].Node
	}
	return core.FoldHosts(names)
}
