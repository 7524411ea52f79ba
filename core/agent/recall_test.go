package agent

import (
	"syscall"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestCancellationIsRecalledWithItsResult(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script("echo $$ >pid; exec sleep 300"))
	pidIn(t, job.Spec.WorkDir+"/pid")
	order := &wire.Terminate{Job: 1, Attempt: 1, CancelledBy: "ann"}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: order}})
	s.report()
	within(t, "the cancellation is kept", func() bool {
		results := n.agent.recalled().GetRecalled().GetResults()
		return len(results) == 1 && results[0].GetCancellation().GetCancelledBy() == "ann" && results[0].GetReport().GetRanNanoseconds() > 0
	})
}

func TestCancellationThatFollowsTheExitIsRecalled(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	s.launch(testJob(t, 1), script("true"))
	s.report()
	within(t, "the job has left", func() bool { return n.agent.running(1, 1) == nil })
	order := &wire.Terminate{Job: 1, Attempt: 1, CancelledBy: "ann"}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: order}})
	within(t, "the cancellation is kept", func() bool {
		results := n.agent.recalled().GetRecalled().GetResults()
		return len(results) == 1 && results[0].GetCancellation().GetCancelledBy() == "ann"
	})
}

func TestOrderToStopForAnotherNodeIsRecalled(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]*wire.Terminate{
		"it has failed":           {Cause: wire.KillCause_KILL_CAUSE_NODE_FAILURE, Failure: &wire.Failure{Node: "n2"}},
		"its script is cancelled": {ScriptCancelledBy: "ann"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, s := connected(t)
			job := testJob(t, 1)
			s.launch(job, script("echo $$ >pid; exec sleep 300"))
			pidIn(t, job.Spec.WorkDir+"/pid")
			order.Job, order.Attempt = 1, 1
			s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: order}})
			s.report()
			within(t, "the order is kept", func() bool {
				results := n.agent.recalled().GetRecalled().GetResults()
				return len(results) == 1 && proto.Equal(results[0].GetCancellation(), order)
			})
		})
	}
}

func TestLeadersNodeRecallsItsComponentsAndItsSuspension(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	leader := testJob(t, 1)
	s.launch(leader, script("echo $$ >pid; exec sleep 300"))
	pidIn(t, leader.Spec.WorkDir+"/pid")
	components := []*wire.LaunchComponent{{Job: wire.FromJob(leader)}, {Job: &wire.Job{Id: 2, Attempt: 1}}, {Job: &wire.Job{Id: 3, Attempt: 1}}}
	for _, component := range components[:2] { // the second also runs here
		if err := n.agent.keepLaunch(&wire.Launch{Job: component.GetJob(), Components: components}); err != nil {
			t.Fatal(err)
		}
	}

	for _, id := range []uint64{9, 1} { // job 9 does not run here
		end := &wire.ComponentEnd{Leader: &wire.RunningJob{Job: id, Attempt: 1}, Record: &wire.Job{Id: 3, Attempt: 1, CancelledBy: "ann"}}
		s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_ComponentEnd{ComponentEnd: end}})
	}
	order := &wire.SuspendJob{Job: 1, Attempt: 1, EarlierNanoseconds: 5}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Suspend{Suspend: order}})
	within(t, "all is kept", func() bool {
		recalled := n.agent.recalled().GetRecalled()
		others, orders := recalled.GetComponents(), recalled.GetSuspensions()
		hasComponents := len(others) == 2 && others[0].GetCancelledBy() == "" && others[1].GetCancelledBy() == "ann"
		return hasComponents && len(recalled.GetUnfinished()) == 2 && len(orders) == 1 && orders[0].GetEarlierNanoseconds() == 5
	})
	s.terminate(leader)
	s.report()
}

func TestGraceTimeAndRequeueAreRecalled(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	for id := range core.JobID(3) {
		job := testJob(t, id+1)
		s.launch(job, script("echo $$ >pid; exec sleep 300"))
		pidIn(t, job.Spec.WorkDir+"/pid")
	}
	for _, signal := range []*wire.SignalJob{{Job: 3, Attempt: 1}, {Job: 1, Attempt: 1, BeginsGrace: true}} {
		s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Signal{Signal: signal}})
	}
	order := &wire.Terminate{Job: 2, Attempt: 1, Cause: wire.KillCause_KILL_CAUSE_REQUEUE}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: order}})
	s.report()
	within(t, "only those orders are kept", func() bool {
		all := n.agent.recalled().GetRecalled()
		hasGrace := len(all.GetCancellations()) == 1 && all.GetCancellations()[0].GetIsGrace()
		return hasGrace && len(all.GetResults()) == 1 && all.GetResults()[0].GetCancellation() != nil
	})
	for _, job := range []uint64{1, 3} {
		s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: &wire.Terminate{Job: job, Attempt: 1}}})
		s.report()
	}
}

func TestReportSaysThatAGraceTimeHasBegun(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	for id, beginsGrace := range []bool{false, true} {
		job := testJob(t, core.JobID(id+1))
		s.launch(job, script("trap 'exit 0' TERM; echo $$ >pid; sleep 300 & wait"))
		pidIn(t, job.Spec.WorkDir+"/pid")
		signal := &wire.SignalJob{
			Job: uint64(job.ID), Attempt: 1, Signal: int32(syscall.SIGTERM), Scope: wire.SignalScope_SIGNAL_SCOPE_SCRIPT, BeginsGrace: beginsGrace,
		}
		s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Signal{Signal: signal}})
		if report := s.report(); report.State != core.JobCompleted || report.Interrupted != beginsGrace {
			t.Errorf("grace time: %t; the report is %+v", beginsGrace, report)
		}
	}
	within(t, "the result has its order", func() bool {
		results := n.agent.recalled().GetRecalled().GetResults()
		return len(results) == 2 && results[1].GetCancellation().GetCause() == wire.KillCause_KILL_CAUSE_PREEMPTION
	})
}
