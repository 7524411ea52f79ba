package admit

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestNodeRangeKeepsTheShareOfANodeOnlyForItsOwnTasks(t *testing.T) {
	for _, c := range []struct {
		most, perNode, tasks uint32
		spread               bool
		cpus                 uint32
	}{{2, 2, 4, false, 0}, {3, 2, 4, true, 2}, {3, 1, 2, true, 0}, {3, 2, 3, true, 0}} {
		job := core.Submission{Spec: core.JobSpec{CPUsPerTask: 1, Terms: &core.Terms{TasksPerNode: c.perNode}}}
		job.Options, job.Spec.Nodes, job.Spec.MaxNodes, job.Spec.Tasks = []string{"nodes"}, 2, c.most, c.tasks
		preferMostNodes(&job)
		if diff := cmp.Diff(core.Terms{TasksPerNode: c.perNode, Spread: c.spread, CPUsPerNode: c.cpus}, *job.Spec.Terms); diff != "" {
			t.Errorf("%v (-want +got):\n%s", c, diff)
		}
	}
}
