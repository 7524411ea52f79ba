package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func these(refs ...core.JobRef) core.JobSelection { return core.JobSelection{Refs: refs} }

// ownedBy narrows a selection to what a user may touch.
func ownedBy(uid uint32, s core.JobSelection) core.JobSelection {
	s.Owner = &uid
	return s
}

func uid(uid uint32) func(*core.JobSpec) { return func(s *core.JobSpec) { s.UID = uid } }

func TestHeldJobDoesNotStartBeforeItIsReleased(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.submit(job())[0]
	done := one[core.Controlled](r, core.HoldJobs{JobSelection: these(whole(id)), Hold: core.HeldByUser, By: "ann"})
	want(t, "held", done, core.Controlled{Errors: []error{nil}, Changed: 1})
	got := r.View().Job(id)
	want(t, "reason", got.Reason, core.ReasonJobHeldUser)
	want(t, "message", got.Message, "held by ann")
	want(t, "refused", r.plan(core.Start{Job: id, Nodes: []string{"n1"}}).Refused, []string{"job 1 is held"})

	one[core.Controlled](r, core.ReleaseJobs{JobSelection: these(whole(id)), By: "ann"})
	want(t, "reason", r.View().Job(id).Reason, core.ReasonNone)
	r.mustStart(id, "n1")
}

func TestJobMayBeSubmittedHeld(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job(func(s *core.JobSpec) { s.Hold = true }))[0]
	want(t, "held", r.View().Job(id).Held, core.HeldByUser)
	want(t, "startable", r.View().Job(id).Startable(), 0)
}

func TestOperatorsHoldIsNotTheOwnersToRelease(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job(uid(7)))[0]
	hold := func(kind core.Hold) {
		one[core.Controlled](r, core.HoldJobs{JobSelection: these(whole(id)), Hold: kind, By: "root"})
	}
	hold(core.HeldByOperator)
	hold(core.HeldByUser)
	want(t, "the stronger hold stays", r.View().Job(id).Held, core.HeldByOperator)
	done := one[core.Controlled](r, core.ReleaseJobs{JobSelection: ownedBy(7, these(whole(id))), By: "ann"})
	want(t, "error", core.KindOf(done.Errors[0]), core.Denied)
	done = one[core.Controlled](r, core.ReleaseJobs{JobSelection: these(whole(id)), By: "root"})
	want(t, "released", done.Changed, 1)
}

func TestHoldOfArrayLeavesItsRunningElementsAlone(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	id := r.submit(job(array(t, "0-4")))[0]
	r.mustStart(id, "n1")
	done := one[core.Controlled](r, core.HoldJobs{JobSelection: these(whole(id)), Hold: core.HeldByUser, By: "ann"})
	want(t, "changed", done.Changed, 4)
	want(t, "array", done.Errors[0], nil)
}

func TestUsersTouchOnlyTheirOwnJobs(t *testing.T) {
	r := newReplica(t)
	mine, other := r.submit(job(uid(7)))[0], r.submit(job(uid(8)))[0]
	done := one[core.Controlled](r, core.CancelJobs{JobSelection: ownedBy(7, these(whole(other), whole(mine))), By: "ann"})
	want(t, "another's", done.Errors[0].Error(), "permission denied: job 2 belongs to ann; changing it requires the operator role")
	want(t, "mine", done.Errors[1], nil)
	everyones := core.JobSelection{Filter: core.JobFilter{Partitions: []string{core.DefaultPartition}}}
	done = one[core.Controlled](r, core.CancelJobs{JobSelection: ownedBy(7, everyones), By: "ann"})
	want(t, "by filter", done.Changed, 0)
	wantState(r, other, core.JobPending)
}

func TestFiltersPickOrNarrow(t *testing.T) {
	r := newReplica(t)
	named := func(name string) func(*core.JobSpec) { return func(s *core.JobSpec) { s.Name = name } }
	ids := r.submit(job(named("a")), job(named("b")), job(named("b")))
	onlyB := core.JobFilter{Names: []string{"b"}, States: []core.JobState{core.JobPending}}
	narrowed := core.JobSelection{Refs: []core.JobRef{whole(ids[0]), whole(ids[1])}, Filter: onlyB}
	want(t, "narrowed", one[core.Controlled](r, core.CancelJobs{JobSelection: narrowed, By: "ann"}).Changed, 1)
	want(t, "picked", one[core.Controlled](r, core.CancelJobs{JobSelection: core.JobSelection{Filter: onlyB}, By: "ann"}).Changed, 1)
	wantState(r, ids[0], core.JobPending)
	r.refused(core.Invalid, core.CancelJobs{By: "ann"})
}

func TestRequeuedJobWaitsAgainOnceItsProcessesAreGone(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	requeue := core.RequeueJobs{JobSelection: these(whole(id)), By: "ann"}
	want(t, "changed", one[core.Controlled](r, requeue).Changed, 1)
	wantState(r, id, core.JobCompleting)
	want(t, "still held", r.View().Node("n1").Jobs, 1)
	r.report(id, core.JobCancelled)
	got := r.View().Job(id)
	want(t, "state", got.State, core.JobPending)
	want(t, "placements", got.Placements, nil)
	want(t, "started", got.StartedAt, time.Time{})
	want(t, "freed", r.View().Node("n1").Jobs, 0)
	r.mustStart(id, "n1")
	want(t, "attempt", r.View().Job(id).Attempt, 2)
}

func TestRequeueIsRefusedWhereItCannotBe(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	pending := r.submit(job())[0]
	never := r.submit(job(func(s *core.JobSpec) { s.NoRequeue = true }))[0]
	r.mustStart(never, "n1")
	leaving := r.run("n1")
	r.cancel(whole(leaving))
	done := one[core.Controlled](r, core.RequeueJobs{JobSelection: these(whole(pending), whole(never), whole(leaving)), By: "ann"})
	for i, err := range done.Errors {
		if core.KindOf(err) != core.Conflict {
			t.Errorf("reference %d gave %v", i, err)
		}
	}
}

func TestCancelOfRequeuedJobWins(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	one[core.Controlled](r, core.RequeueJobs{JobSelection: these(whole(id)), By: "ann"})
	r.cancel(whole(id))
	r.report(id, core.JobCompleted)
	wantState(r, id, core.JobCancelled)
}

func TestJobThatAskedForItIsQueuedAgainWhenItsNodeFails(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	stubborn := r.submit(job(func(s *core.JobSpec) { s.Requeue = true }))[0]
	r.mustStart(stubborn, "n1")
	usual := r.run("n1")
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})
	wantState(r, stubborn, core.JobPending)
	wantState(r, usual, core.JobNodeFail)
}

func TestRequeuedElementKeepsToTheArraysLimit(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	id := r.submit(job(array(t, "0-1%1")))[0]
	first := r.mustStart(id, "n1")
	one[core.Controlled](r, core.RequeueJobs{JobSelection: these(element(id, 0)), By: "ann"})
	r.report(first, core.JobCancelled)
	r.mustStart(id, "n1") // the last one: no record counts any more
	want(t, "array", arrayOf(r, id), []string{"1_0 PENDING", "1_1 RUNNING"})
	want(t, "refused", len(r.plan(core.Start{Job: first, Nodes: []string{"n1"}}).Refused), 1)
}

func TestUpdateChangesWhatAPendingJobAsksFor(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job(array(t, "0-9%2")))[0]
	before := r.View().Job(id).Spec
	limit, most, nice := 3*time.Hour, uint32(5), uint32(100)
	done := one[core.Controlled](r, core.UpdateJobs{
		JobSelection: these(whole(id)), Changes: core.JobChanges{TimeLimit: &limit, MaxAtOnce: &most, Nice: &nice}, By: "ann",
	})
	want(t, "changed", done.Changed, 10)
	got := r.View().Job(id)
	want(t, "limit", got.Spec.TimeLimit, limit)
	want(t, "display", got.DisplayID(), "1_[0-9%5]")
	want(t, "priority", got.Priority, core.BasePriority-100)
	want(t, "the spec of older views", before.TimeLimit, time.Hour)
}

func TestUpdateIsRefusedWhereItCannotBe(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	pending, running := r.submit(job(uid(7)))[0], r.run("n1")
	limit, name, none, higher, most := time.Minute, "next", "", uint32(core.BasePriority+1), uint32(1)
	cases := map[string]struct {
		jobs    core.JobSelection
		changes core.JobChanges
		kind    core.Kind
	}{
		"the limit of a running job":     {these(whole(running)), core.JobChanges{TimeLimit: &limit}, core.Conflict},
		"no name":                        {these(whole(pending)), core.JobChanges{Name: &none}, core.Invalid},
		"a user's higher priority":       {ownedBy(7, these(whole(pending))), core.JobChanges{Priority: &higher}, core.Denied},
		"the %limit of what is no array": {these(whole(pending)), core.JobChanges{MaxAtOnce: &most}, core.Conflict},
	}
	for what, c := range cases {
		done := one[core.Controlled](r, core.UpdateJobs{JobSelection: c.jobs, Changes: c.changes, By: "ann"})
		if got := core.KindOf(done.Errors[0]); got != c.kind || done.Changed != 0 {
			t.Errorf("%s gave %v", what, done)
		}
	}
	done := one[core.Controlled](r, core.UpdateJobs{JobSelection: these(whole(running)), Changes: core.JobChanges{Name: &name}, By: "ann"})
	want(t, "a running job's name", done.Changed, 1)
	r.refused(core.Invalid, core.UpdateJobs{JobSelection: these(whole(pending)), By: "ann"})
}

func TestUpdateChangesWhenAndAfterWhatAJobStarts(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	first := r.submit(job())[0]
	second := r.submit(job(after(dependency(core.AfterOK, whole(first)))))[0]
	update := func(id core.JobID, c core.JobChanges) error {
		return one[core.Controlled](r, core.UpdateJobs{JobSelection: these(whole(id)), Changes: c, By: "ann"}).Errors[0]
	}
	circle := core.JobChanges{Dependencies: &core.Dependencies{List: []core.Dependency{dependency(core.AfterAny, whole(second))}}}
	want(t, "circle", update(first, circle).Error(), "circular dependency: job 1 would depend on itself")
	want(t, "error", update(second, core.JobChanges{Dependencies: &core.Dependencies{}}), nil)
	want(t, "without dependencies", standing(r, second), "free")
	want(t, "error", update(first, circle), nil)
	want(t, "with others", standing(r, first), "waits")

	begin := r.now.Add(time.Hour).Truncate(time.Second).UTC()
	want(t, "error", update(second, core.JobChanges{Begin: &begin}), nil)
	want(t, "reason", r.View().Job(second).Reason, core.ReasonBeginTime)
	var now time.Time
	elsewhere := "n2"
	want(t, "error", update(second, core.JobChanges{Begin: &now, NodeList: &elsewhere}), nil)
	want(t, "reason", r.View().Job(second).Reason, core.ReasonNone)
	want(t, "refused", r.plan(core.Start{Job: second, Nodes: []string{"n1"}}).Refused, []string{"job 2: required node n2 is missing"})
}
