package step

import (
	"io"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// runOn returns a step with two running tasks on each node.
func runOn(nodes ...string) *run {
	call := &Call{Stdout: io.Discard, Stderr: io.Discard}
	r := newRun(call, &wire.StepGrant{}, nil)
	r.outputs = []*output{{call: call, mu: new(sync.Mutex)}}
	for i, node := range nodes {
		r.members = append(r.members, &member{index: uint32(i), node: node, output: r.outputs[0], left: 2})
		r.left += 2
	}
	return r
}

func TestResultNamesTheFirstNodeThatHasTerminatedTasksByItself(t *testing.T) {
	for name, test := range map[string]struct {
		isCancelled bool
		terminated  [2]bool
		want        string
	}{
		"none":           {},
		"the second":     {terminated: [2]bool{false, true}, want: "n2"},
		"both":           {terminated: [2]bool{true, true}, want: "n1"},
		"srun has asked": {terminated: [2]bool{true, true}, isCancelled: true},
	} {
		r := runOn("n1", "n2")
		r.cancelled = test.isCancelled
		for i, m := range r.members {
			r.taskEnded(m, &wire.TaskEnd{Rank: uint32(i), Terminated: test.terminated[i]})
		}
		result, _, err := r.finish(t.Context(), nil)
		if err != nil || result.GetInterruptedNode() != test.want {
			t.Errorf("%s: got %q (%v), want %q", name, result.GetInterruptedNode(), err, test.want)
		}
	}
}

func TestStepThatLosesANodeWaitsForItsOtherTasks(t *testing.T) {
	r := runOn("n1", "n2")
	r.hub = newHub(len(r.members), nil)
	for _, m := range r.members {
		m.link, m.over = steplink.New(new(recordedWay), &wire.StepMessage{}), make(chan struct{})
		m.link.Close()
	}
	r.giveUp(r.members[1], "node n2 is down")
	r.giveUp(r.members[1], "the job has ended")
	r.inbox.wait()
	for rank := range uint32(2) {
		if len(r.done) > 0 {
			t.Fatalf("with %d tasks left, the step is over: %v", 2-rank, <-r.done)
		}
		r.taskEnded(r.members[0], &wire.TaskEnd{Rank: rank, ExitCode: 143, Signal: 15})
	}
	result, exitCode, err := r.finish(t.Context(), <-r.done)
	if core.KindOf(err) != core.Unavailable || exitCode != 0 {
		t.Errorf("got %v and the tasks' exit code %d", err, exitCode)
	}
	if result.GetMessage() != "node n2 is down" || result.GetInterruptedNode() != "n2" {
		t.Errorf("the result is %v", result)
	}
}
