package stepmgr

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const n1Down = "node n1 is down"

func withSecondNode(t *testing.T, test func(f *fixture)) {
	inBubble(t, func(f *fixture) {
		job := f.config.Job
		job.Placements = append(job.Placements, core.Placement{Node: "n1", Resources: core.Resources{CPUs: 2}})
		test(f)
	})
}

func (f *fixture) loseSecondNode() { f.SetLostNodes([]*wire.LostNode{{Node: "n1", Reason: n1Down}}) }

func TestStepsOnALostNodeFail(t *testing.T) {
	withSecondNode(t, func(f *fixture) {
		running, wide := f.srun("a", exact(4)), f.srun("b", exact(3))
		narrow := f.srun("c", &wire.StepRequest{Exact: true, Asked: &wire.StepShape{Tasks: 2, MinNodes: 1}})
		f.loseSecondNode()
		if order := running.last().GetOrder(); order.GetLostNode() != "n1" {
			t.Errorf("the running step gets %v", order)
		}
		if why := wide.last().GetGrant().GetRefusal(); !strings.Contains(why, n1Down) {
			t.Errorf("the step that waits for both nodes is refused with %q", why)
		}
		running.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{ExitCode: 1, Message: n1Down}}})
		if nodes := narrow.last().GetGrant().GetNodes(); len(nodes) != 1 || nodes[0].GetName() != "n0" {
			t.Errorf("the step that fits one node gets %v", nodes)
		}
		f.wantStates(wire.JobState_JOB_STATE_NODE_FAIL)
	})
}

func TestLaterStepsAvoidALostNodeUntilItReturns(t *testing.T) {
	withSecondNode(t, func(f *fixture) {
		f.loseSecondNode()
		if nodes := f.srun("a", &wire.StepRequest{}).last().GetGrant().GetNodes(); len(nodes) != 1 {
			t.Errorf("a step without a size gets %v", nodes)
		}
		for name, request := range map[string]*wire.StepRequest{
			"-w": {Nodes: []string{"n1"}}, "-N2": {Asked: &wire.StepShape{MinNodes: 2}}, "-r1": {Relative: new(uint32(1))},
		} {
			if why := f.srun(name, request).last().GetGrant().GetRefusal(); strings.Count(why, n1Down) != 1 {
				t.Errorf("%s is refused with %q", name, why)
			}
		}
		f.SetLostNodes(nil)
		if nodes := f.srun("b", &wire.StepRequest{Overlap: true}).last().GetGrant().GetNodes(); len(nodes) != 2 {
			t.Errorf("after the node's return a step gets %v", nodes)
		}
	})
}

func TestStepOfAnSrunOnALostNodeIsEnded(t *testing.T) {
	withSecondNode(t, func(f *fixture) {
		f.Take(&wire.StepMessage{
			Job: 7, Caller: "a", CallerNode: "n1", Manager: true, Number: 1,
			Body: &wire.StepBody{Kind: &wire.StepBody_Request{Request: &wire.StepRequest{Nodes: []string{"n0"}, Asked: &wire.StepShape{MinNodes: 1}}}},
		}, transport(func(*wire.StepMessage) {}))
		f.loseSecondNode()
		f.wantStates(wire.JobState_JOB_STATE_NODE_FAIL)
		if len(f.toHosts) != 1 || !f.toHosts[0].GetFinal() {
			t.Errorf("its hosts are told %v", f.toHosts)
		}
	})
}
