package state

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

func TestFaultOnAnotherNodeThanTheFirst(t *testing.T) {
	lost := core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, FaultyNode: "n2"}
	unstarted, failed := lost, core.JobReport{State: core.JobFailed, FaultyNode: "n2"}
	unstarted.Unstarted = true
	plain := func(*core.JobSpec) {}
	for name, c := range map[string]struct {
		level      uint32
		job        func(*core.JobSpec)
		report     core.JobReport
		then, last core.JobState // after that report, and after the first node's
	}{
		"requeued once its script is gone": {6, requeueable, failed, core.JobCompleting, core.JobPending},
		"also if it never started":         {6, plain, unstarted, core.JobCompleting, core.JobPending},
		"unless it forbids that":           {6, noRequeue, unstarted, core.JobNodeFail, core.JobNodeFail},
		"a failure ends it":                {6, plain, failed, core.JobFailed, core.JobFailed},
		"a loss awaits the script":         {6, plain, lost, core.JobCompleting, core.JobNodeFail},
		"not below level 6":                {5, plain, lost, core.JobNodeFail, core.JobNodeFail},
	} {
		r := withNodes(atLevel(c.level, newReplica(t)))
		id := r.runAs(on(2), c.job)
		for range 2 {
			r.tell(id, c.report)
			want(t, name, r.View().Job(id).State, c.then)
		}
		r.report(id, core.JobCancelled)
		want(t, name+", in the end", r.View().Job(id).State, c.last)
	}
}

func TestWhichFailedStartsCount(t *testing.T) {
	for _, c := range []struct {
		level  uint32
		faulty string
		count  uint8
		held   bool
	}{{5, "", 1, true}, {4, "", 0, true}, {3, "", 0, true}, {5, "n1", 0, false}, {6, "n2", 1, true}, {5, "n2", 0, false}} {
		r := withNodes(newReplica(t))
		r.specify(func(s *core.ClusterSpec) { s.Jobs.MaxFailedStarts = most(1) })
		id := r.runAs(on(2))
		r.Reach(c.level)
		r.tell(id, core.JobReport{State: core.JobBootFail, Unstarted: true, FaultyNode: c.faulty})
		job := r.View().Job(id)
		want(t, fmt.Sprint(c), []any{job.FailedStarts, job.Held != core.NotHeld}, []any{c.count, c.held})
	}
	r := withNodes(newReplica(t))
	id := r.runAs(noRequeue)
	r.tell(id, core.JobReport{State: core.JobBootFail, Unstarted: true})
	wantState(r, id, core.JobBootFail)
}

func TestOnlyAJobThatHasExitedIsCompleting(t *testing.T) {
	for _, report := range []core.JobReport{{State: core.JobNodeFail}, {State: core.JobFailed, Unstarted: true}} {
		r := withNodes(newReplica(t))
		id := r.runAs()
		report.Completing = true
		r.tell(id, report)
		wantState(r, id, core.JobRunning)
	}
	r := withNodes(newReplica(t))
	id := r.jobIn("cancelled")
	r.tell(id, core.JobReport{State: core.JobCompleted, Completing: true})
	want(t, "the result of a cancelled job", r.View().Job(id).Result, 0)
}

func TestAllocationThatLosesANodeWaitsForItsFirst(t *testing.T) {
	r := withNodes(newReplica(t))
	id := r.allocate(on(2))
	r.markDown("n2")
	wantState(r, id, core.JobCompleting)
	r.tell(id, core.JobReport{State: core.JobCancelled})
	wantState(r, id, core.JobNodeFail)
	want(t, "the failed node", r.View().Job(id).Failed().Node, "n2")

	r = withNodes(newReplica(t))
	id = r.allocate(on(2))
	r.markDown("n2")
	r.markDown("n1")
	wantState(r, id, core.JobNodeFail)
}

func TestLossOfANodeSparesAJobThatIsDoneThere(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*replica) core.JobID
		state   core.JobState
	}{
		"an allocation fails at once": {func(r *replica) core.JobID { return r.allocate(on(2)) }, core.JobNodeFail},
		"unless it has exited": {func(r *replica) core.JobID {
			id := r.allocate(on(2))
			r.tell(id, core.JobReport{State: core.JobCompleted, Completing: true})
			return id
		}, core.JobCompleting},
		"or has left that node": {func(r *replica) core.JobID {
			id := r.allocate(on(2))
			must(r.cancel(whole(id)))
			r.accepted(core.ReportUsage{Cleared: []core.NodeUsage{{Job: id, Attempt: 1, Node: "n2"}, {Job: 99}}})
			return id
		}, core.JobCompleting},
	} {
		r := withNodes(newReplica(t))
		r.Reach(feature.ReportedLosses - 1) // later, the state does not tell these cases apart
		id := c.prepare(r)
		r.markDown("n2")
		want(t, name, r.View().Job(id).State, c.state)
	}
	r := withNodes(newReplica(t))
	r.runAs(on(2), onTerms(core.Terms{NoKill: true}))
	downWithJobs := func() int { return len(slices.Collect(r.View().DownNodesWithJobs())) }
	r.markDown("n2")
	r.markDown("n3")
	want(t, "down nodes with jobs", downWithJobs(), 1)
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n2", Reason: "ignored"}}})
	want(t, "once it is back", []any{downWithJobs(), r.View().Node("n2").DownReason}, []any{0, ""})
	r.accepted(core.MarkNodes{Marks: []core.NodeMark{{Name: "n3", Down: true, Reason: "other"}}})
	want(t, "a new reason", r.View().Node("n3").DownReason, "other")
}

func TestRebootIsKnownOnlyFromTwoBootIDs(t *testing.T) {
	for ids, state := range map[[2]string]core.JobState{{"a", "b"}: core.JobNodeFail, {"", "b"}: core.JobRunning, {"a", ""}: core.JobRunning} {
		r := newReplica(t)
		boot := func(id string) {
			r.accepted(core.RegisterNode{Name: "n1", BootID: id, Capacity: core.Resources{CPUs: 1}})
		}
		boot(ids[0])
		id, saved := r.runAs(), snapshot(t, r.Store)
		boot(ids[1])
		wantState(r, id, state)
		r.restoreState(saved, true)
		wantState(r, id, state)
	}
}

func TestNodeStaysSetDownUntilItIsResumed(t *testing.T) {
	r := withNodes(newReplica(t))
	for i, step := range []struct {
		command          core.DrainNode
		setDown, changes bool
	}{
		{core.DrainNode{Drain: true}, false, true},
		{core.DrainNode{Drain: true}, false, false},
		{core.DrainNode{Drain: true, Down: true}, true, true},
		{core.DrainNode{Drain: true, Down: true}, true, false},
		{core.DrainNode{Drain: true}, true, false},
		{core.DrainNode{Down: true, Since: start}, false, true},
	} {
		step.command.Name = "n1"
		r.accepted(step.command)
		node := r.View().Node("n1")
		want(t, fmt.Sprint("step ", i), []bool{node.SetDown, node.ChangedAt.Equal(r.now)}, []bool{step.setDown, step.changes})
	}
	want(t, "outages", len(slices.Collect(r.View().Outages())), 2)
	r.accepted(core.DrainNode{Name: "later", Drain: true, Since: start})
	for _, c := range []core.DrainNode{{Name: "a b", Drain: true, Since: start}, {Name: "other", Since: start}, {Name: "later", Drain: true}} {
		want(t, fmt.Sprint(c), r.code(c), "node_not_found")
	}
}

func TestNodeIsBusyUntilItsLastJobEnds(t *testing.T) {
	for level, noted := range map[uint32]bool{5: false, 6: true} {
		r := withNodes(atLevel(level, newReplica(t)))
		first, second := r.runAs(), r.runAs()
		r.report(first, core.JobCompleted)
		want(t, "with a job left", r.View().Node("n1").LastBusyAt, time.Time{})
		r.report(second, core.JobCompleted)
		want(t, "without", r.View().Node("n1").LastBusyAt.Equal(r.now), noted)
	}
}

func TestLateResultNeedsAnOwnResultAndItsLevel(t *testing.T) {
	for _, c := range []struct {
		level uint32
		state core.JobState
		found bool
	}{{6, core.JobCompleted, true}, {6, core.JobCancelled, false}, {5, core.JobCompleted, false}} {
		r := withNodes(atLevel(c.level, newReplica(t)))
		id, allocation := r.runAs(), r.allocate()
		r.markDown("n1")
		report := core.JobReport{Job: id, Attempt: 1, State: c.state}
		want(t, fmt.Sprint(c), r.View().PresumedLost(report) != nil, c.found)
		want(t, "an allocation", r.View().PresumedLost(core.JobReport{Job: allocation, Attempt: 1, State: c.state}), nil)
		want(t, "a later attempt", r.View().PresumedLost(core.JobReport{Job: id, Attempt: 2, State: c.state}), nil)
		want(t, "ended", len(r.tell(id, report).Ended) == 1, c.found)
	}
}

func TestLateResultRefundsTheTimeAfterTheTrueEnd(t *testing.T) {
	r := withNodes(newReplica(t))
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(core.MaxTimeLimit) })
	id, began := r.runAs(), r.now
	r.now = r.now.Add(time.Minute)
	r.markDown("n1")
	r.tell(id, core.JobReport{State: core.JobCompleted, EndedAt: began.Add(10 * time.Second), Ran: 10 * time.Second})
	want(t, "cost", r.costs()[cluster.Payer{User: "ann"}], 10)
}

func TestUsageOfOtherNodesFindsItsOwnAttempt(t *testing.T) {
	r := withNodes(newReplica(t))
	first, second := r.runAs(on(2)), r.runAs(on(2))
	requeueRunning(r, first)
	requeueRunning(r, second)
	r.now = r.now.Add(time.Minute)
	r.mustStart(first, "n1", "n2")
	cpuTimes := func() (times []time.Duration) {
		for _, job := range append(attempts(r), r.View().Job(first)) {
			times = append(times, job.Usage.CPUTime/time.Second)
		}
		return times
	}
	r.accepted(used(first, "n2", 5, 0))
	r.accepted(used(first, "n1", 7, 0))
	r.accepted(used(first, "n3", 7, 0))
	want(t, "CPU times", cpuTimes(), []time.Duration{0, 5, 0})
	requeueRunning(r, first)
	r.accepted(used(first, "n2", 6, 0))
	want(t, "beside a later attempt", cpuTimes(), []time.Duration{0, 0, 6, 0})
	r.now = r.now.Add(lifecycle.UsageKept)
	r.accepted(used(second, "n2", 9, 0))
	want(t, "too late", cpuTimes(), []time.Duration{0, 0, 6, 0})
}

func TestResetOfUsageChangesOnlyWhatItNames(t *testing.T) {
	for c, cost := range map[core.ResetUsage]uint64{
		{Account: "lab", User: "ann", Seconds: "billing=7"}: 7,
		{Account: "lab", User: "ann", Seconds: "billing=0"}: 0,
		{Account: "lab", User: "ann", Seconds: "cpu=7"}:     60,
		{Account: "lab", Seconds: "billing=7"}:              60,
		{QOS: "normal"}:                                     60,
	} {
		r := budgeted(t, func(*core.QOS, *core.Limits, *core.Limits) {})
		id := r.runAs()
		r.now = r.now.Add(59 * time.Second)
		r.report(id, core.JobCompleted)
		want(t, "events", kinds(r.eventsOf(func() { r.accepted(c) })), "usage_reset")
		want(t, fmt.Sprint(c), r.costs(), map[cluster.Payer]uint64{{Account: "lab", User: "ann"}: cost})
	}
	r := atLevel(feature.Served, newReplica(t)) // which bills nobody at first
	r.refused(core.Invalid, core.ResetUsage{Seconds: "="})
	r.refused(core.Invalid, core.ImportUsage{Budgets: []core.ImportedBudget{{Holder: "a", Seconds: "="}}})
	imported := core.ImportUsage{Budgets: []core.ImportedBudget{{Holder: "a", Seconds: "cpu=1"}, {Holder: "b"}, {Seconds: "cpu=1"}}}
	r.apply(imported, core.ResetUsage{User: "ann", Seconds: "billing=7"})
	want(t, "without an automation and bills", []any{r.View().NextEvent(), len(r.costs())}, []any{uint64(0), 0})
	r.automate("bank")
	want(t, "imported budgets", kinds(r.eventsOf(func() { r.accepted(imported) })), "usage_reset")
}

func TestBillIsForgottenOnceItNoLongerCounts(t *testing.T) {
	r := withNodes(newReplica(t))
	r.bill(func(s *core.ClusterSpec) { s.Priority.HalfLife = core.Duration(time.Hour) })
	ended := r.runFor("bob", "", "n1")
	r.now = r.now.Add(time.Minute)
	r.report(ended, core.JobCompleted)
	id := r.submit(job())[0]
	r.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
	r.now = r.now.Add(-time.Second)
	r.apply(core.Forget{})
	want(t, "a recent bill, and one that has just begun", len(r.costs()), 2)
	r.now = r.now.Add(24 * time.Hour)
	r.apply(core.Forget{})
	want(t, "a day later", len(r.costs()), 1)
}

func TestSuspendedJobIsBilledOnlyBelowLevel6(t *testing.T) {
	for level, cost := range map[uint32]uint64{5: 2 + 100, 6: 2} {
		r := withNodes(atLevel(level, newReplica(t)))
		r.addNode("n1", 4, 4096)
		r.bill(func(s *core.ClusterSpec) {
			s.Priority.HalfLife, s.Partitions[0].Billing = core.Duration(core.MaxTimeLimit), core.Billing{CPU: 1000, GiB: 1000}
		})
		r.suspend(r.runAs(memory(1024)))
		r.now = r.now.Add(100 * time.Second)
		want(t, fmt.Sprint("level ", level), r.costs()[cluster.Payer{User: "ann"}], cost)
	}
}

func TestScriptOfAFinishedJobIsKeptOnlyIfItIsNeeded(t *testing.T) {
	for rules, kept := range map[core.JobRules]bool{{}: false, {StoreScripts: true}: true, {StoreEnvironments: true}: true} {
		r := withNodes(newReplica(t))
		r.specify(func(s *core.ClusterSpec) { s.Jobs = rules })
		id, allocation := r.runAs(noRequeue), r.allocate()
		r.submit(job(array(t, "1-3")))
		r.report(id, core.JobCompleted)
		r.report(allocation, core.JobCompleted)
		want(t, "kept", []bool{r.View().Payload(id) != nil, r.View().Payload(allocation) != nil, r.View().Payload(99) != nil}, []bool{kept, false, false})
		queued, _ := r.View().Queued()
		want(t, "unfinished jobs", queued, 3)
	}
}

func TestRevivedJobIsAdmittedAgainAndHasNoClient(t *testing.T) {
	r := preempting(t, 6, nil)
	id := r.runAs(in("urgent"), func(s *core.JobSpec) { s.Origin = &core.Origin{Attached: true} })
	r.report(id, core.JobFailed)
	want(t, "without asking for finished jobs", r.code(core.RequeueJobs{JobSelection: selected(id), By: "ann"}), "requeue_not_running")
	r.specify(func(s *core.ClusterSpec) { s.Partitions = s.Partitions[:1] })
	wantCode(t, r.revive(whole(id), core.NotHeld), "partition_not_found")
	r.specify(specifyTiers)
	must(r.revive(whole(id), core.NotHeld))
	want(t, "attached", r.View().Job(id).Spec.From().Attached, false)
}

func TestOnlyTheHoldCommandAloneIsAnAllocation(t *testing.T) {
	for name, payload := range map[string]core.Payload{
		"another command": {Argv: []string{"true"}}, "an argument of a script": {Script: []byte("#!/bin/sh\n"), Argv: []string{core.HoldCommand}},
	} {
		r := newReplica(t)
		r.apply(core.SubmitJobs{RequestKey: "k", Jobs: []core.Submission{{Spec: job(), Payload: payload}}})
		want(t, name, r.View().Job(1).Interactive, false)
	}
}
