package step

import (
	"io"
	"sync"
	"testing"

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
