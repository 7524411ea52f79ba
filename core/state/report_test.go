package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestReportEndsJob(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	reported := one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{{
		Job: id, Attempt: 1, State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, Message: "it said no", ExitCode: 3,
	}}})
	want(t, "ended", reported.Ended, []core.JobID{id})
	got := r.View().Job(id)
	want(t, "state", got.State, core.JobFailed)
	want(t, "exit code", got.ExitCode, 3)
	want(t, "reason", got.Reason, core.ReasonNonZeroExitCode)
	want(t, "message", got.Message, "it said no")
	want(t, "ended at", got.EndedAt, r.now)
	want(t, "free", r.View().Node("n1").Free().CPUs, 1)
	if r.View().Payload(id) == nil {
		t.Error("the payload is not kept for a requeue")
	}
}

func TestReportTwiceEndsOnce(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 2, 0)
	id := r.run("n1")
	r.run("n1")
	report := core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted}
	reported := one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{report, report}})
	want(t, "ended", reported.Ended, []core.JobID{id})
	want(t, "jobs left", r.View().Node("n1").Jobs, 1)
}

func TestReportIgnoresWhatIsLate(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	pending := r.submit(job())[0]
	reported := one[core.Reported](r, core.ReportJobs{Reports: []core.JobReport{
		{Job: id, Attempt: 2, State: core.JobCompleted},
		{Job: id, Attempt: 0, State: core.JobCompleted},
		{Job: pending, Attempt: 0, State: core.JobCompleted},
		{Job: 99, Attempt: 1, State: core.JobCompleted},
	}})
	want(t, "ended", reported, core.Reported{})
	wantState(r, id, core.JobRunning)
}

func TestReportRefusesStateThatIsNoEnd(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	r.refused(core.Invalid, core.ReportJobs{Reports: []core.JobReport{
		{Job: id, Attempt: 1, State: core.JobCompleted},
		{Job: id, Attempt: 1, State: core.JobRunning},
	}})
}

func TestReportKeepsExitCodeOfCancelled(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.run("n1")
	r.cancel(whole(id))
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, Signal: 15}}})
	wantState(r, id, core.JobCancelled)
	want(t, "signal", r.View().Job(id).Signal, 15)
}

func TestReportDrainsItsNode(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 2, 0)
	first, second := r.run("n1"), r.run("n1")
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: first, Attempt: 1, State: core.JobCompleted, Drain: "epilog failed"}}})
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: second, Attempt: 1, State: core.JobCompleted, Drain: "once more"}}})
	node := r.View().Node("n1")
	want(t, "drained", node.Drain, true)
	want(t, "reason", node.DrainReason, "epilog failed")
	want(t, "by", node.DrainedBy, "agent")
	wantState(r, first, core.JobCompleted)
}

func TestJobThatNeverStartsIsQueuedAgainAndThenHeld(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 1, 0)
	id := r.submit(job())[0]
	for attempt := uint32(1); attempt <= 3; attempt++ {
		wantState(r, id, core.JobPending)
		want(t, "held", r.View().Job(id).Held, core.NotHeld)
		r.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: attempt, State: core.JobBootFail, Unstarted: true, Message: "prolog failed"}}})
	}
	wantState(r, id, core.JobPending)
	want(t, "held", r.View().Job(id).Held, core.HeldByOperator)
	want(t, "message", r.View().Job(id).Message, "held after 3 starts: prolog failed")
}

func TestJobLostWithItsShimIsQueuedAgainIfThatWasAsked(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 2, 0)
	again := job()
	again.Requeue = true
	ids := append(r.submit(again), r.submit(job())...)
	for _, id := range ids {
		r.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobNodeFail}}})
	}
	wantState(r, ids[0], core.JobPending)
	wantState(r, ids[1], core.JobNodeFail)
}
