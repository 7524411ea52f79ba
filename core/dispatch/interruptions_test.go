package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func (a *agent) reportExit(report core.JobReport) {
	report.Attempt = 1
	exits := &wire.JobReports{Exits: []*wire.JobReport{wire.FromReport(report)}}
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: exits}})
	time.Sleep(time.Second)
}

func TestExitAfterALostStepCountsOnlyIfNoControllerHasStoppedTheJob(t *testing.T) {
	for _, test := range []struct {
		down      string
		state     core.JobState
		exitFirst bool // before the node is down
		want      string
	}{
		{state: core.JobCompleted, want: "1 COMPLETED node= cause= waived=false"},
		{state: core.JobFailed, want: "1 FAILED node= cause= waived=false"},
		{down: "n1", state: core.JobCompleted, want: "1 NODE_FAIL node=n1 cause=down waived=false"},
		{down: "n2", state: core.JobCompleted, want: "1 NODE_FAIL node=n2 cause=down waived=false"},
		{down: "n2", state: core.JobCompleted, exitFirst: true, want: "1 COMPLETED node= cause= waived=false"},
	} {
		for _, hasEpilog := range []bool{false, true} {
			inRoom(t, func(t *testing.T, r *room) {
				n1 := r.connect("n1", "a")
				r.node("n2")
				report := core.JobReport{Job: r.start("n1", "n2"), State: test.state, Ran: time.Minute, Interrupted: true}
				n1.launched()
				if test.exitFirst {
					n1.reportExit(report)
				}
				if test.down != "" {
					r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: test.down, Down: true}}})
				}
				if hasEpilog {
					n1.reportExit(report)
				}
				n1.reportAt(time.Now(), report)
				if got := r.failures(); got != test.want {
					t.Errorf("%+v, epilog: %t: got %s", test, hasEpilog, got)
				}
			})
		}
	}
}

func TestRebuildTakesNoResultThatFollowsALostStep(t *testing.T) {
	const saved, again, once core.JobID = 4, 2, 3
	const unconfirmed = "4 NODE_FAIL node= cause=unconfirmed_shutdown waived=false"
	forNode := &wire.Terminate{Cause: wire.KillCause_KILL_CAUSE_NODE_FAILURE, Failure: &wire.Failure{Node: "n2", Cause: core.CauseDown}}
	for name, test := range map[string]struct {
		job        core.JobID
		state      core.JobState
		order      *wire.Terminate
		exitsLater bool // than the node's return
		keepsStep  bool
		want       string
	}{
		"saved":                {job: saved, state: core.JobCompleted, want: unconfirmed},
		"saved, and failed":    {job: saved, state: core.JobFailed, want: unconfirmed},
		"saved, and timed out": {job: saved, state: core.JobTimeout, want: "4 TIMEOUT node= cause= waived=false"},
		"saved, and told":      {job: saved, state: core.JobCompleted, order: forNode, want: "4 NODE_FAIL node=n2 cause=down waived=true"},
		"saved, and cancelled": {
			job: saved, state: core.JobCompleted, order: &wire.Terminate{CancelledBy: "ann"}, want: "4 CANCELLED node= cause= waived=false",
		},
		"saved, and exits later": {job: saved, state: core.JobCompleted, exitsLater: true, want: unconfirmed},
		"saved, and has its step": {
			job: saved, state: core.JobCompleted, exitsLater: true, keepsStep: true, want: "4 COMPLETED node= cause= waived=false",
		},
		"later": {job: again, state: core.JobCompleted, want: "2 NODE_FAIL node= cause= waived=false"},
		"once":  {job: once, state: core.JobCompleted, want: "3 NODE_FAIL node= cause= waived=false"},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			report := core.JobReport{Job: test.job, State: test.state, Ran: time.Minute, Interrupted: !test.keepsStep}
			answer := r.result(r.launch(test.job, "n1", "n2"), report)
			answer.Results[0].Cancellation = test.order
			if test.job == saved {
				answer.Results[0].Job = nil
			}
			if test.exitsLater {
				answer = &wire.Recalled{}
			}
			r.returnAfter(0, "first/spool", &wire.Recalled{})()
			r.recall("n1", answer, 1, saved)
			r.reconnect("n1", 1, saved).reportAt(time.Now(), report)
			if got := r.failures(); got != test.want {
				t.Errorf("%s: got %s", name, got)
			}
			if job := r.job(test.job); job.State == core.JobNodeFail && job.ExitCode == 0 {
				t.Errorf("%s: the exit code is 0", name)
			}
		})
	}
}

func TestSavedAttemptThatIsBeingStoppedEndsForThatReason(t *testing.T) {
	for order, want := range map[*wire.Terminate]string{
		{Failure: &wire.Failure{Node: "n2", Cause: core.CauseDown}}: "4 NODE_FAIL node=n2 cause=down waived=true",
		{Cause: wire.KillCause_KILL_CAUSE_PREEMPTION}:               "4 NODE_FAIL node= cause=down waived=true",
		{Cause: wire.KillCause_KILL_CAUSE_REQUEUE}:                  "4 NODE_FAIL node= cause=down waived=true",
		{CancelledBy: "ann"}:                                        "", // its report will say so
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			order.Job, order.Attempt = uint64(startedFirst), 1
			r.recall("n1", &wire.Recalled{Cancellations: []*wire.Terminate{order}}, 1, startedFirst)
			if got := r.failures(); got != want {
				t.Errorf("%v: got %q, want %q", order, got, want)
			}
		})
	}
}

func TestExitWithinAGraceTimeIsNoResultAfterARebuild(t *testing.T) {
	for job, want := range map[core.JobID]string{
		startedFirst: "4 NODE_FAIL node= cause=down waived=true",
		startedOnce:  "3 PREEMPTED node= cause= waived=false",
		startedLater: "",
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			answer := r.wideResult(job, core.JobReport{State: core.JobCompleted})
			answer.Results[0].Cancellation = &wire.Terminate{Cause: wire.KillCause_KILL_CAUSE_PREEMPTION, IsGrace: true}
			r.recall("n1", answer, 1, startedFirst)
			if got := r.failures(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestOrderThatOnlyAnotherNodeHasGotStopsASavedAttempt(t *testing.T) {
	for shape := range 8 {
		isHeterogeneous, hasObeyed, hasSucceeded := shape&1 != 0, shape&2 != 0, shape&4 != 0
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithShape(lost, isHeterogeneous, true)
			defer r.stop()
			order := &wire.Terminate{Job: uint64(savedLeader), Attempt: 1, Failure: &wire.Failure{Node: "n1"}}
			if isHeterogeneous {
				order.Job = uint64(savedWorker)
			}
			answer := &wire.Recalled{Cancellations: []*wire.Terminate{order}}
			if hasObeyed {
				answer = r.result(&wire.Job{Id: order.GetJob()}, core.JobReport{State: core.JobCancelled, Ran: time.Minute})
				answer.Results[0].Cancellation = order
			}
			r.returnAfter(0, "first/spool", answer, core.JobID(order.GetJob()))()
			if job := r.job(savedLeader); job.State != core.JobCompleting {
				t.Errorf("shape %d: the job is %s", shape, job.State)
			}
			want := core.JobPending
			if hasSucceeded {
				want = core.JobCompleted
				r.recall("n1", r.savedResult(core.JobCompleted), 1)
			} else {
				r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: savedLeader, Attempt: 1, State: core.JobCancelled}}})
			}
			if got := r.job(savedLeader).State; got != want {
				t.Errorf("shape %d: the job ends as %s", shape, got)
			}
		})
	}
}

func TestOtherNodesLearnWhetherAJobIsStoppedToRunAgain(t *testing.T) {
	exits := func(r *room, id core.JobID) {
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed, Completing: true}}})
	}
	for name, test := range map[string]struct {
		end  func(*room, core.JobID)
		want bool
	}{
		"cancelled":        {end: (*room).cancel},
		"its script exits": {end: exits},
		"its first node is down": {want: true, end: func(r *room, _ core.JobID) {
			r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		}},
		"requeued": {want: true, end: func(r *room, id core.JobID) {
			r.apply(core.RequeueJobs{JobSelection: core.SelectionOf(r.job(id)), By: "ann"})
		}},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			r.node("n1")
			r.node("n2")
			id := r.start("n1", "n2")
			n2 := r.connect("n2", "b", running(id)...)
			test.end(r, id)
			if order := n2.next().GetTerminate(); order == nil || (order.GetFailure() != nil) != test.want {
				t.Errorf("%s: the order is %v", name, order)
			}
		})
	}
}

func TestOtherNodesAndComponentsLearnWhyAJobIsStopped(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		r.node("n2")
		leader := r.startOnBoth(func(spec *core.JobSpec) { spec.Requeue = true })
		n2 := r.connect("n2", "b", running(leader+1)...)
		r.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: leader}}}, By: "ann"})
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: leader, Attempt: 1, State: core.JobCancelled}}})
		if order := n2.next().GetTerminate(); order.GetFailure() == nil {
			t.Errorf("after a requeue, the order is %v", order)
		}
	})
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		r.node("n2")
		r.node("n3")
		r.connect("n1", "a", running(r.start("n1", "n2", "n3"))...)
		n2 := r.connect("n2", "b", running(1)...)
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n3", Down: true}}})
		if failure := n2.next().GetTerminate().GetFailure(); failure.GetNode() != "n3" || failure.GetCause() != core.CauseDown {
			t.Errorf("after a node failure, the order has %v", failure)
		}
	})
}

func TestLaterHeterogeneousAttemptThatOutlastsTheRestoreHasNoResult(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildWithShape(lost, true, true)
		defer r.stop()
		leader, worker := r.laterComponents()
		endedAt := r.View().Rebuild().At.Add(time.Second)
		answer := r.result(leader, core.JobReport{State: core.JobCompleted, Ran: time.Minute, EndedAt: endedAt})
		answer.Results[0].Components = []*wire.Job{worker}
		r.recall("n1", answer, 1, savedLeader, core.JobID(leader.GetId()))
		if got := r.ended(); got != "104 NODE_FAIL 0s 1:0 n1; 105 NODE_FAIL 0s 1:0 n2" {
			t.Errorf("got %s", got)
		}
	})
}

func TestOrdersThatDoNotConcernASavedAttemptLeaveItRunning(t *testing.T) {
	failure := &wire.Failure{Node: "n1"}
	for name, test := range map[string]struct {
		node  string
		order *wire.Terminate
	}{
		"another attempt's script": {node: "n1", order: &wire.Terminate{Attempt: 7, Cause: wire.KillCause_KILL_CAUSE_REQUEUE}},
		"another attempt's tasks":  {node: "n2", order: &wire.Terminate{Attempt: 7, Failure: failure}},
		"after the script's end":   {node: "n2", order: &wire.Terminate{Attempt: 1}},
		"on a foreign node":        {node: "n3", order: &wire.Terminate{Attempt: 1, Failure: failure}},
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			test.order.Job = uint64(startedFirst)
			hello := helloOf(test.node, 1, startedFirst)
			if test.node == "n2" {
				hello.Node.BootId = "first/spool"
			}
			r.greet(hello, &wire.Recalled{Cancellations: []*wire.Terminate{test.order}})
			if got := r.job(startedFirst).State; got != core.JobRunning {
				t.Errorf("%s: the job is %s", name, got)
			}
		})
	}
}

func TestAttemptOfTheRebuiltClusterDecidesWhatALostStepMeans(t *testing.T) {
	inRoom(t, func(t *testing.T, lost *room) {
		r := rebuildWithWideJob(lost)
		defer r.stop()
		r.recall("n1", &wire.Recalled{}, 1, startedFirst)
		r.returnAfter(0, "first/spool", &wire.Recalled{}, startedFirst)()
		n1 := r.reconnect("n1", 1, startedFirst)
		time.Sleep(time.Second) // no job starts until both nodes are registered
		id := r.start("n1")
		report := core.JobReport{Job: id, Attempt: r.job(id).Attempt, State: core.JobCompleted, Ran: time.Minute, Interrupted: true}
		unknown := core.JobReport{Job: id + 1, Attempt: 1, State: core.JobCompleted, Interrupted: true}
		reports := &wire.JobReports{Reports: []*wire.JobReport{wire.FromReport(unknown), wire.FromReport(report)}}
		n1.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Reports{Reports: reports}})
		r.wantStateAfter(time.Second, id, core.JobCompleted)
		for _, batch := range r.batches {
			if slices.ContainsFunc(batch.Reports, func(logged core.JobReport) bool { return logged.Interrupted }) {
				t.Errorf("the log has %+v", batch)
			}
		}
	})
}
