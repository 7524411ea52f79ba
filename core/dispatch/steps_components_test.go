package dispatch_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// submitBoth submits a heterogeneous job with two components.
func (r *room) submitBoth(edits ...func(*core.JobSpec)) (leader core.JobID) {
	r.t.Helper()
	component := core.Submission{
		Spec:    core.JobSpec{Name: "j", User: "ada", Partition: core.DefaultPartition, WorkDir: "/", Nodes: 1, Tasks: 1, CPUsPerTask: 1},
		Payload: core.Payload{Argv: []string{"/bin/true"}},
	}
	for _, edit := range edits {
		edit(&component.Spec)
	}
	jobs := []core.Submission{component, component}
	core.JoinComponents(jobs)
	return r.apply(core.SubmitJobs{RequestKey: "both", Jobs: jobs}).(core.Submitted).Jobs[0]
}

// startOnBoth starts a heterogeneous job with a component on n1 and one on n2.
func (r *room) startOnBoth(edits ...func(*core.JobSpec)) (leader core.JobID) {
	r.t.Helper()
	leader = r.submitBoth(edits...)
	r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{
		{Job: leader, Nodes: []string{"n1"}}, {Job: leader + 1, Nodes: []string{"n2"}},
	}}})
	return leader
}

func TestStepMessagesTakeTheIDOfTheirRecipientsComponent(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.link("n1", "1"), r.link("n2", "2")
		leader := r.startOnBoth()
		for _, a := range []*agent{n1, n2} {
			if peers := a.stepJob(phaseRunning).GetPeers(); len(peers) != 2 || peers[1].GetJob() != uint64(leader+1) {
				t.Errorf("node %s got the peers %v", a.node, peers)
			}
			if managed := a.next().GetLaunch().GetManagedSteps(); managed != (a == n1) {
				t.Errorf("node %s manages steps: %v", a.node, managed)
			}
		}
		n1.post(begin(leader, "n2"), 0)
		if passed := n2.passed(); passed.GetMessage().GetJob() != uint64(leader+1) || passed.GetJob().GetId() != uint64(leader+1) {
			t.Errorf("the start arrives as %v", passed)
		}
		n2.post(&wire.StepMessage{Job: uint64(leader + 1), Attempt: 1, Caller: "d", Manager: true}, 0)
		if m := n1.passed().GetMessage(); m.GetJob() != uint64(leader) || m.GetCallerNode() != "n2" {
			t.Errorf("the message for the manager arrives as %v", m)
		}

		r.cancel(leader + 1)
		n2.report(core.JobCancelled, leader+1)
		if lost := n1.stepJob(phaseRunning).GetLost(); len(lost) != 1 || lost[0].GetNode() != "n2" || !lost[0].GetHealthy() {
			t.Errorf("after the component's end the manager lacks %v", lost)
		}
		if end := n1.next().GetComponentEnd(); end.GetLeader().GetJob() != uint64(leader) || end.GetRecord().GetCancelledBy() != "ada" {
			t.Errorf("the leader's node is told %v", end)
		}
		n1.post(begin(leader, "n2"), 0)
		if m := n1.passed().GetMessage(); m.GetJob() != uint64(leader) || !strings.Contains(m.GetUndelivered(), "+1 is no longer running") {
			t.Errorf("a start in the ended component is answered with %v", m)
		}
	})
}

func TestOutsideCallerReachesAComponentThatOutlastsItsLeader(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
		leader := r.startOnBoth()
		n1.launched()
		n2.launched()
		r.cancel(leader)
		n1.report(core.JobCancelled, leader)
		n2.terminated()
		post := func(uid uint32) {
			keepalive := &wire.StepMessage{Job: uint64(leader), Attempt: 1, Node: "n2", Caller: "c"}
			if err := r.PostStep(t.Context(), keepalive, uid); err != nil {
				t.Fatal(err)
			}
		}
		post(1000)
		n2.nothing()
		post(0)
		if m := n2.passed().GetMessage(); m.GetJob() != uint64(leader+1) {
			t.Errorf("the message arrives as %v", m)
		}
		n2.report(core.JobCancelled, leader+1)
		n2.acked()
		post(0)
		n2.nothing()
	})
}

func TestStepManagerIsToldOfAComponentWithAnOlderAgent(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.link("n1", "1")
		r.connect("n2", "b")
		r.startOnBoth()
		n1.stepJob(phaseRunning)
		n1.launched()
		if lost := n1.stepJob(phaseRunning).GetLost(); len(lost) != 1 || !strings.Contains(lost[0].GetReason(), "agent of node n2") {
			t.Errorf("the manager lacks %v", lost)
		}
	})
}

// A manager that is told to do without a node forgets the tasks that it has lost there, so the script's exit status would count.
func TestJobThatIsStoppedDoesNotGoOnWithoutItsFailedComponent(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.link("n1", "1"), r.link("n2", "2")
		leader := r.startOnBoth()
		n2.stepJob(phaseRunning)
		n2.launched()
		_ = n1.hangUp()
		n2.report(core.JobNodeFail, leader+1)
		time.Sleep(time.Second)

		news := r.link("n1", "1").stepJob(wire.StepJobPhase_STEP_JOB_PHASE_ENDING)
		if lost := news.GetLost(); len(lost) > 0 {
			t.Errorf("the manager is told to do without %v", lost)
		}
	})
}

func TestNoKillDropsNoFirstNodeOfAComponent(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.link("n1", "1")
		r.link("n2", "2")
		r.startOnBoth(func(spec *core.JobSpec) { spec.Terms = &core.Terms{NoKill: true} })
		n1.stepJob(phaseRunning)
		n1.launched()
		r.revoke("n2")
		if lost := n1.stepJob(phaseRunning).GetLost(); len(lost) > 0 {
			t.Errorf("the manager is told to do without %v", lost)
		}
	})
}
