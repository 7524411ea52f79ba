package dispatch_test

import (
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
			n1, hello := r.open("n1"), helloOf("n1", 1, saved)
			hello.Cluster = r.binding()
			n1.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: hello}})
			n1.reportAt(time.Now(), report)
			if got := r.failures(); got != test.want {
				t.Errorf("%s: got %s", name, got)
			}
		})
	}
}

func TestSavedAttemptThatIsBeingStoppedEndsForThatReason(t *testing.T) {
	for want, order := range map[string]*wire.Terminate{
		"4 NODE_FAIL node=n2 cause=down waived=true": {Failure: &wire.Failure{Node: "n2", Cause: core.CauseDown}},
		"4 NODE_FAIL node= cause=down waived=true":   {Cause: wire.KillCause_KILL_CAUSE_PREEMPTION},
		"": {CancelledBy: "ann"}, // its report will say so
	} {
		inRoom(t, func(t *testing.T, lost *room) {
			r := rebuildWithWideJob(lost)
			defer r.stop()
			order.Job, order.Attempt = uint64(startedFirst), 1
			answer := &wire.Recalled{Cancellations: []*wire.Terminate{order}}
			r.returnAfter(0, "first/spool", answer)()
			if got := r.failures(); got != "" {
				t.Errorf("after its second node: %s", got)
			}
			r.recall("n1", answer, 1, startedFirst)
			if got := r.failures(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
