package stepmgr

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// withComponent is inBubble for a job with the second component 8, which has two CPUs on n1.
func withComponent(t *testing.T, test func(f *fixture)) {
	inBubble(t, func(f *fixture) {
		f.config.Job.Spec.Terms = &core.Terms{HetSize: 2}
		f.components = append(f.components, Component{Job: &core.Job{
			ID: 8, Attempt: 1, Spec: &core.JobSpec{Terms: &core.Terms{HetOffset: 1, HetSize: 2}},
			Placements: []core.Placement{{Node: "n1", Resources: core.Resources{CPUs: 2}}},
		}})
		test(f)
	})
}

func inSecond(tasks uint32) *wire.StepRequest {
	request := exact(tasks)
	request.Component = 1
	return request
}

func inBoth() *wire.StepRequest {
	request := exact(2)
	request.Others = []*wire.StepRequest{inSecond(1)}
	return request
}

func TestStepAcrossComponentsTakesAllOrNothing(t *testing.T) {
	withComponent(t, func(f *fixture) {
		blocker, both := f.srun("a", inSecond(2)), f.srun("b", inBoth())
		first := f.srun("c", exact(2))
		if !both.last().GetGrant().GetWaiting() || first.last().GetGrant().GetWaiting() {
			t.Fatal("want the step to wait without holding the first component")
		}
		blocker.exit(completed)
		first.exit(completed)
		if nodes := both.last().GetGrant().GetNodes(); len(nodes) != 2 || nodes[1].GetJob() != 8 || nodes[1].GetRanks()[0] != 2 {
			t.Fatalf("the step gets %v", nodes)
		}
		failed := &wire.StepResult{Job: 8, State: wire.JobState_JOB_STATE_FAILED, ExitCode: 3}
		both.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{
			State: failed.GetState(), ExitCode: 3, Components: []*wire.StepResult{{Job: 7, State: completed}, failed},
		}}})
		f.wantStates(completed, completed, completed, failed.GetState())
		if a, b := f.records[2], f.records[3]; a.GetJob() != 7 || a.GetTasks() != 2 || b.GetJob() != 8 || b.GetNodes() != "n1" ||
			a.GetStep() != 2 || b.GetStep() != 2 {
			t.Errorf("recorded %v and %v", a, b)
		}
	})
}

func TestEachComponentSignalsItsOwnTasksOnce(t *testing.T) {
	withComponent(t, func(f *fixture) {
		first, second := f.srun("a", exact(1)), f.srun("b", inSecond(1))
		first.last()
		second.last()
		f.Signal(unix.SIGUSR1)
		if first.last().GetOrder().GetJob() != 7 || second.last() != nil {
			t.Error("want the leader's signal in the leader only")
		}
		order := &wire.StepBody{Kind: &wire.StepBody_Order{Order: &wire.StepOrder{Job: 8, Signal: int32(unix.SIGUSR2)}}}
		for _, want := range []int32{int32(unix.SIGUSR2), 0} {
			f.Take(&wire.StepMessage{Caller: "shim", Number: 1, Body: order}, transport(func(*wire.StepMessage) {}))
			if got := second.last().GetOrder().GetSignal(); got != want || first.last() != nil {
				t.Errorf("the component's step gets signal %d, want %d, and the leader's none", got, want)
			}
		}
		answer := f.Query(&wire.StepQuery{Component: 8, Signal: &wire.StepSignal{Step: 0}})
		if answer.GetError() != "step 7+1.0 is not running" {
			t.Errorf("cancelling the leader's step in the other component: %v", answer)
		}
	})
}

func TestStepsDoNotWaitForAnEndedComponent(t *testing.T) {
	withComponent(t, func(f *fixture) {
		const why = "job 7+1 is no longer running"
		running, waiting := f.srun("a", inSecond(2)), f.srun("b", inBoth())
		running.last()
		f.SetLostNodes([]*wire.LostNode{{Node: "n1", Reason: why, Healthy: true}})
		for _, c := range []*caller{waiting, f.srun("c", inSecond(1))} {
			if refusal := c.last().GetGrant().GetRefusal(); !strings.HasSuffix(refusal, why) {
				t.Errorf("refusal %q, want %s", refusal, why)
			}
		}
		if running.last().GetOrder().GetLostNode() != "n1" {
			t.Error("the running step is not told")
		}
		running.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{Message: why}}})
		f.wantStates(wire.JobState_JOB_STATE_FAILED)
	})
}
