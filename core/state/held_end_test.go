package state

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// holdingEnds has automations that decide about the ends of jobs.
func holdingEnds(t *testing.T, names ...string) *replica {
	r := withNodes(atLevel(feature.OperatorActions, newReplica(t)))
	for _, name := range names {
		r.operator(name)
	}
	return r
}

// consume has an automation see the events below a number.
func (r *replica) consume(name string, to uint64) {
	c := actions(r.View(), name)
	c.To = to
	r.accepted(c)
}

func TestOnlyAJobThatExitsByItselfHasItsEndHeld(t *testing.T) {
	failed, exited := core.JobReport{State: core.JobFailed}, core.JobReport{State: core.JobFailed, Completing: true}
	for name, c := range map[string]struct {
		before func(*replica, core.JobID)
		report core.JobReport
		held   bool
	}{
		"it exits":               {nil, failed, true},
		"after its epilog":       {func(r *replica, id core.JobID) { r.tell(id, exited) }, failed, true},
		"lost during its epilog": {func(r *replica, id core.JobID) { r.tell(id, exited) }, core.JobReport{State: core.JobNodeFail}, true},
		"lost":                   {nil, core.JobReport{State: core.JobNodeFail}, false},
		"never started":          {nil, core.JobReport{State: core.JobFailed, Unstarted: true}, false},
		"cancelled":              {func(r *replica, id core.JobID) { must(r.cancel(whole(id))) }, failed, false},
		"requeued in its epilog": {func(r *replica, id core.JobID) { r.tell(id, exited); r.requeue(id) }, failed, false},
		"no automation":          {func(r *replica, _ core.JobID) { r.accepted(core.DeactivatePlugin{Name: "retry"}) }, failed, false},
		"below level 6":          {func(r *replica, _ core.JobID) { r.Reach(5) }, failed, false},
	} {
		r := holdingEnds(t, "retry")
		id := r.runAs()
		if c.before != nil {
			c.before(r, id)
		}
		r.tell(id, c.report)
		want(t, name, r.View().Job(id).EndHeld(), c.held)
	}
	r := holdingEnds(t, "retry")
	id := r.allocate()
	r.tell(id, failed)
	wantState(r, id, core.JobFailed)
}

func TestEndIsHeldUntilEveryAutomationHasSeenIt(t *testing.T) {
	r := holdingEnds(t, "first", "second")
	a, b := r.runAs(), r.runAs()
	next := r.View().NextEvent()
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: a, Attempt: 1, State: core.JobFailed}, {Job: b, Attempt: 1, State: core.JobFailed}}})
	want(t, "events of a repeated report", r.eventsOf(func() { r.report(a, core.JobCompleted) }), nil)
	r.consume("first", next+4)
	r.consume("second", next+1)
	wantState(r, a, core.JobCompleting)
	r.consume("second", next+2)
	wantState(r, a, core.JobFailed)
	wantState(r, b, core.JobCompleting)
	r.consume("second", next+3)
	r.consume("second", next+4)
	wantState(r, b, core.JobFailed)
}

func TestAutomationExtendsOrReleasesAnEnd(t *testing.T) {
	r := holdingEnds(t, "retry")
	id := r.runAs()
	hold := func(seconds int64) core.Code {
		return r.act("retry", core.Action{Kind: core.ActionHoldEnd, Job: id, Seconds: seconds})
	}
	want(t, "while it runs", hold(60), "end_not_held")
	r.report(id, core.JobFailed)
	hold(60)
	r.consume("retry", r.View().NextEvent())
	want(t, "wait", r.commands()[0].Wait, time.Minute)
	hold(1e6)
	want(t, "the longest wait", r.commands()[0].Wait, lifecycle.MaxEndHold-3*time.Second)
	hold(0)
	wantState(r, id, core.JobFailed)
}

func TestEventOfAnEarlierAttemptReleasesNoEnd(t *testing.T) {
	r := holdingEnds(t, "retry")
	id := r.runAs()
	r.report(id, core.JobFailed)
	first := r.View().NextEvent()
	want(t, "requeue", r.act("retry", core.Action{Kind: core.ActionRequeue, Job: id}), "")
	want(t, "the attempt keeps its result", attemptStates(r.View()), []core.JobState{core.JobFailed})
	r.now = r.now.Add(time.Hour)
	r.mustStart(id, "n1")
	r.report(id, core.JobFailed)
	r.consume("retry", first)
	wantState(r, id, core.JobCompleting)
	want(t, "cancellation", r.act("retry", core.Action{Kind: core.ActionCancel, Job: id, Reason: "bad"}), "")
	wantState(r, id, core.JobCancelled)
	r.consume("retry", r.View().NextEvent())
}
