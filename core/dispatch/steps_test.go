package dispatch_test

import (
	"context"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// begin is the first message of a step to the host of a job on a node.
func begin(id core.JobID, node string) *wire.StepMessage {
	return &wire.StepMessage{
		Job: uint64(id), Attempt: 1, Node: node, Caller: "c", Number: 1,
		Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{Argv: []string{"true"}}}},
	}
}

func (a *agent) post(m *wire.StepMessage, uid uint32) {
	a.say(&wire.AgentMessage{Kind: &wire.AgentMessage_Step{Step: &wire.StepTransit{Message: m, Uid: uid}}})
}

// passed returns the message of a step that the agent is sent next.
func (a *agent) passed() *wire.StepTransit {
	a.t.Helper()
	message := a.next()
	if message.GetStep() == nil {
		a.t.Fatalf("node %s was told %v, nothing of a step", a.node, message)
	}
	return message.GetStep()
}

func TestStepsPassBetweenTheNodesOfAJob(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
		id := r.start("n1", "n2")
		n1.launched()
		n1.post(begin(id, "n2"), 0)
		got := n2.passed()
		if got.GetMessage().GetCallerNode() != "n1" || got.GetJob().GetId() != uint64(id) {
			t.Errorf("n2 was sent %v, want the message with where it comes from, and the job", got)
		}
		n2.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Caller: "c", CallerNode: "n1", ToCaller: true, Number: 1}, 0)
		if got := n1.passed(); got.GetMessage().GetNode() != "n2" || got.GetJob() != nil {
			t.Errorf("n1 was sent %v, want the answer of n2", got)
		}
		n1.report(core.JobCompleted, id)
		n1.acked()
		if n2.terminated() != id {
			t.Error("the host did not end with its job")
		}
	})
}

func TestStepsAreForTheJobsOwner(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2, n3 := r.connect("n1", "a"), r.connect("n2", "b"), r.connect("n3", "c")
		id := r.start("n1", "n2")
		n1.launched()
		for _, c := range []struct {
			name string
			from *agent
			to   string
			uid  uint32
			want string
		}{
			{"another user", n1, "n2", 1000, "belongs to another user"},
			{"a node of no part of the job", n3, "n2", 0, "node n3 is not allocated to job 1"},
			{"towards such a node", n1, "n3", 0, "node n3 is not allocated to job 1"},
			{"where the script runs", n2, "n1", 0, "runs its script on node n1"},
		} {
			c.from.post(begin(id, c.to), c.uid)
			if got := c.from.passed().GetMessage(); !got.GetToCaller() || !strings.Contains(got.GetUndelivered(), c.want) {
				t.Errorf("%s: answer %v, want one about %q", c.name, got, c.want)
			}
		}
		n2.nothing()
	})
}

func TestCallerMayFollowAController(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
		id := r.start("n1", "n2")
		n1.launched()
		ctx, cancel := context.WithCancel(t.Context())
		heard, ended := make(chan *wire.StepMessage), make(chan error)
		go func() {
			ended <- r.FollowSteps(ctx, "c", 0, func(m *wire.StepMessage) error { heard <- m; return nil })
		}()
		<-heard // it follows
		if err := r.PostStep(t.Context(), begin(id, "n2"), 0); err != nil {
			t.Fatal(err)
		}
		n2.passed()
		n2.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Caller: "c", ToCaller: true, Number: 1}, 0)
		if m := <-heard; m.GetNode() != "n2" {
			t.Errorf("the caller heard %v, want the answer of n2", m)
		}
		cancel()
		<-ended
		n2.post(&wire.StepMessage{Job: uint64(id), Attempt: 1, Caller: "c", ToCaller: true, Number: 2}, 0)
		if got := n2.passed().GetMessage(); got.GetUndelivered() != "the caller has disconnected" {
			t.Errorf("the host was answered %v, want that its caller is gone", got)
		}
	})
}

func TestHostStaysWhenItsAgentReturns(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		r.node("n1")
		r.node("n2")
		id := r.start("n1", "n2")
		n2 := r.connect("n2", "b", running(id)...)
		n2.nothing()
		r.cancel(id)
		if n2.terminated() != id {
			t.Error("the host was not ended with its job")
		}
	})
}

func TestHostsAreSuspendedWithTheirJob(t *testing.T) {
	inRoom(t, func(t *testing.T, r *room) {
		n1, n2 := r.connect("n1", "a"), r.connect("n2", "b")
		id := r.start("n1", "n2")
		n1.launched()
		n1.post(begin(id, "n2"), 0)
		n2.passed()
		r.apply(core.SuspendJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, By: "ann"})
		for _, a := range []*agent{n1, n2} {
			if order := a.next().GetSuspend(); order.GetJob() != uint64(id) || !order.GetSuspended() {
				t.Errorf("node %s was told %v, want to suspend job %d", a.node, order, id)
			}
		}
	})
}
