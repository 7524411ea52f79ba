package state

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

func givingVerdicts(t *testing.T) *replica {
	r := withNodes(atLevel(feature.Verdicts, newReplica(t)))
	r.activateJudge()
	return r
}

func failedTask(id core.JobID, attempt uint32) core.ReportFailures {
	return core.ReportFailures{Attempts: []core.FailingAttempt{{Job: id, Attempt: attempt, Failure: crashed.Failure}}}
}

func (r *replica) finishCheck(id string, faults *core.NodeFaults) {
	r.t.Helper()
	r.accepted(core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: id, Faults: faults}}})
}

func TestFailedTaskOfTheRunningAttemptIsRecordedAndTold(t *testing.T) {
	r := givingVerdicts(t)
	id := r.runAs(on(2))
	want(t, "events of another attempt", len(r.eventsOf(func() { r.accepted(failedTask(id, 2)) })), 0)
	events := r.eventsOf(func() { r.accepted(failedTask(id, 1)) })
	want(t, "events", events, []core.AutomationEvent{{Kind: core.EventTaskFailed, Slot: judgeName, Job: id, Attempt: 1}})
	want(t, "first failure", r.View().Job(id).Failed().First, segfault)
	want(t, "open verdicts", len(r.commands()), 1)
	r.consume(judgeName, r.View().NextEvent())
	want(t, "open verdicts once it is seen", len(r.commands()), 0)

	r.report(id, core.JobCompleted)
	wantState(r, id, core.JobCompleted)
	checkInvariants(t, r.View())
}

func TestBlameOfARunningJobRequeuesItAndCountsForTheNode(t *testing.T) {
	r := givingVerdicts(t)
	for count := range uint32(2) {
		id := r.runAs(on(2))
		want(t, "another node", r.act(judgeName, blaming(id, "n3")), "blame_of_other_node")
		want(t, "blame", r.act(judgeName, blaming(id, "n2")), "")
		want(t, "failure", r.View().Job(id).Failed(), core.Failure{Node: "n2", Cause: "gpu", Blamed: true, Evicted: true})
		r.report(id, core.JobCancelled)
		wantState(r, id, core.JobPending)
		records := r.View().Node("n2").Faults
		want(t, "record", fmt.Sprint(len(records), records[0].Cause, records[0].Attempts, records[0].LastJob), fmt.Sprint(1, "gpu", count+1, id))
	}
	want(t, "records of the other node", len(r.View().Node("n1").Faults), 0)
	checkInvariants(t, r.View())
}

func TestJobThatCannotBeRequeuedIsNotEvicted(t *testing.T) {
	r := givingVerdicts(t)
	id := r.runAs(func(s *core.JobSpec) { s.NoRequeue = true })
	want(t, "blame", r.act(judgeName, blaming(id, "n1")), "requeue_forbidden")
	wantState(r, id, core.JobRunning)
}

func TestCheckOfARunningJobDoesNotDecideAboutItsEnd(t *testing.T) {
	r := givingVerdicts(t)
	id := r.runAs(on(2))
	check := core.Action{Kind: core.ActionCheck, Job: id}
	want(t, "early check", r.act(judgeName, check), "")
	early := r.checkCall().ID
	r.tell(id, crashed)
	want(t, "check of the end", r.act(judgeName, check), "")
	r.finishCheck(early, nil)
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, id, core.JobCompleting)

	r.finishCheck(r.checkCall().ID, nil)
	r.consume(judgeName, r.View().NextEvent())
	wantState(r, id, core.JobFailed)
}

func TestEveryCheckedFailureHasAVerdict(t *testing.T) {
	for code, faults := range map[string]*core.NodeFaults{
		"verdict_no_checks": nil,
		"verdict_no_answer": {Unchecked: "n1"},
		"verdict_fault":     {List: []core.NodeFault{{Node: "n1", Cause: "gpu", Reason: "Xid 79"}}},
	} {
		r := givingVerdicts(t)
		id := r.runAs()
		r.tell(id, crashed)
		want(t, "check", r.act(judgeName, core.Action{Kind: core.ActionCheck, Job: id}), "")
		r.finishCheck(r.checkCall().ID, faults)
		want(t, "verdict", string(r.View().Job(id).Failed().Verdict.Code()), code)

		want(t, "no blame", r.act(judgeName, core.Action{Kind: core.ActionBlame, Job: id, Reason: "an outage"}), "")
		r.consume(judgeName, r.View().NextEvent())
		wantState(r, id, core.JobFailed)
		want(t, "the automation's verdict", r.View().Job(id).Failed().Verdict.String(), "an outage")
	}
}

func TestResultFromBeforeARebuildGetsNoVerdict(t *testing.T) {
	for level, state := range map[uint32]core.JobState{feature.RebuildRecords: core.JobFailed, feature.RebuildRecords - 1: core.JobCompleting} {
		r := withNodes(atLevel(level, newReplica(t)))
		r.activateJudge()
		id, final := r.runAs(on(2)), crashed
		final.Final = true
		r.tell(id, final)
		wantState(r, id, state)
		checkInvariants(t, r.View())
	}
}
