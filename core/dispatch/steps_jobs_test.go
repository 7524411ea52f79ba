package dispatch_test

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

var callerKey = bytes.Repeat([]byte{9}, 32)

// link connects an agent with direct links on a port, which knows the given jobs.
func (r *room) link(node, port string, jobs ...*wire.StepJob) *agent {
	r.t.Helper()
	a := &agent{stream: newStream(), t: r.t, node: node, ended: make(chan error, 1)}
	go func() {
		a.ended <- r.Serve(context.Background(), "192.0.2.7:40000", a.stream)
		a.Abort()
	}()
	support := &wire.StepSupport{ManagedSteps: true, Components: true, Address: ":" + port, Key: bytes.Repeat([]byte(node), 16), Jobs: jobs}
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{
		Node: wire.FromRegisterNode(registration(node, node)), Steps: support,
	}}})
	if !a.next().GetWelcome().GetStepJobs() {
		r.t.Fatalf("node %s was not welcomed with direct links", node)
	}
	synctest.Wait()
	return a
}

// stepJob returns the next message to the agent, which must announce the given phase.
func (a *agent) stepJob(phase wire.StepJobPhase) *wire.StepJob {
	a.t.Helper()
	message := a.next()
	if message.GetStepJob().GetPhase() != phase {
		a.t.Fatalf("node %s was told %v, want %v", a.node, message, phase)
	}
	return message.GetStepJob()
}

const (
	phaseRunning  = wire.StepJobPhase_STEP_JOB_PHASE_RUNNING
	phaseFinished = wire.StepJobPhase_STEP_JOB_PHASE_FINISHED
)

func TestNodesFollowTheirJobFromLaunchToEnd(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2, n3 := r.link("n1", "1"), r.link("n2", "2"), r.link("n3", "3")
		id := r.start("n1", "n2")
		for _, a := range []*agent{n1, n2} {
			if peers := a.stepJob(phaseRunning).GetPeers(); len(peers) != 2 || peers[1].GetAddress() != "192.0.2.7:2" {
				t.Errorf("node %s got the peers %v", a.node, peers)
			}
		}
		if !n1.next().GetLaunch().GetManagedSteps() {
			t.Error("the job's steps are not managed")
		}
		r.apply(core.SuspendJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ann"})
		suspended := n2.stepJob(wire.StepJobPhase_STEP_JOB_PHASE_SUSPENDED)
		if suspended.GetRecord() != nil || !n2.next().GetSuspend().GetSuspended() {
			t.Error("n2 got the record again, or its host is not suspended")
		}
		r.cancel(id)
		n2.stepJob(wire.StepJobPhase_STEP_JOB_PHASE_ENDING)
		n2.terminated()
		n1.report(core.JobCancelled, id)
		n2.stepJob(phaseFinished)
		n3.nothing()
	})
}

func TestPeersAreResentOnlyIfTheyChange(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n2 := r.link("n2", "2")
		r.node("n1")
		r.start("n1", "n2")
		if peers := n2.stepJob(phaseRunning).GetPeers(); peers[0].GetAddress() != "" {
			t.Errorf("peers %v before n1 has connected", peers)
		}
		n1 := r.link("n1", "1")
		known := n2.stepJob(phaseRunning)
		_ = n2.hangUp()
		n1.stepJob(phaseRunning)
		n1.launched()

		n2 = r.link("n2", "2", &wire.StepJob{Job: 99, Attempt: 1}, known)
		if n2.stepJob(phaseFinished).GetJob() != 99 || n2.terminated() != 99 || n2.stepJob(phaseRunning).GetPeers() != nil {
			t.Error("n2 must drop the unknown job, and keep the peers of the other")
		}
		n1.nothing()
		_ = n2.hangUp()

		r.link("n2", "22", known)
		if peers := n1.stepJob(phaseRunning).GetPeers(); peers[1].GetAddress() != "192.0.2.7:22" {
			t.Errorf("peers %v after n2 has moved", peers)
		}
	})
}

func TestOnlyTheOwnerIsGrantedLinks(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.link("n1", "1")
		id := r.start("n1")
		n1.launched() // a job with one node needs nothing before that
		for _, tc := range []struct {
			attempt, uid uint32
			key          []byte
			want         core.Kind
		}{{1, 1000, callerKey, core.Denied}, {2, 0, callerKey, core.Conflict}, {1, 0, callerKey[1:], core.Invalid}} {
			request := &wire.OpenStepLinksRequest{Job: uint64(id), Attempt: tc.attempt, Key: tc.key}
			if _, err := r.OpenStepLinks(t.Context(), request, tc.uid); core.KindOf(err) != tc.want {
				t.Errorf("%+v: error %v", tc, err)
			}
		}
		n1.nothing()
		links, err := r.OpenStepLinks(t.Context(), &wire.OpenStepLinksRequest{Job: uint64(id), Attempt: 1, Key: callerKey}, 0)
		if err != nil || !links.GetManagedSteps() || len(links.GetPeers()) != 1 {
			t.Fatalf("links %v (%v)", links, err)
		}
		n1.stepJob(phaseRunning)
		if keys := n1.stepJob(phaseRunning).GetCallerKeys(); len(keys) != 1 || !bytes.Equal(keys[0], callerKey) {
			t.Errorf("n1 admits %v", keys)
		}
	})
}

func TestStepsAreManagedOnlyIfEveryAgentCan(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1 := r.link("n1", "1")
		r.connect("old", "a")
		r.node("same")
		other := registration("other", "b")
		other.Version = "v0.1.0"
		r.apply(other)
		for second, want := range map[string]bool{"old": false, "same": true, "other": false} {
			r.start("n1", second)
			n1.stepJob(phaseRunning)
			if got := n1.next().GetLaunch().GetManagedSteps(); got != want {
				t.Errorf("with node %s: managed is %v", second, got)
			}
		}
	})
}

func TestRelayCarriesManagerMessages(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, old := r.link("n1", "1"), r.connect("old", "a")
		id := r.start("n1", "old")
		n1.stepJob(phaseRunning)
		n1.launched()
		old.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Node: "old", Manager: true}, 0)
		if m := n1.passed().GetMessage(); !m.GetManager() || m.GetCallerNode() != "old" {
			t.Errorf("the first node got %v", m)
		}
		id = r.start("old", "n1")
		n1.stepJob(phaseRunning)
		n1.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Node: "old", Manager: true}, 0)
		if m := n1.passed().GetMessage(); !m.GetManager() || m.GetUndelivered() != "no step manager" {
			t.Errorf("for an old first node the answer is %v", m)
		}
		if messages, size := r.RelayedSteps(); messages != 2 || size == 0 {
			t.Errorf("counted %d messages with %d bytes", messages, size)
		}
	})
}
