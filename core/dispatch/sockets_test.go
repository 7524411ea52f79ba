package dispatch_test

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestLaunchHasTheSizeOfSocketsThatAJobSpans(t *testing.T) {
	for _, test := range []struct {
		nodeCPUs, jobCPUs uint32
		want              []uint32
	}{
		{nodeCPUs: 16, jobCPUs: 16, want: []uint32{8}},
		{nodeCPUs: 14, jobCPUs: 14, want: []uint32{8}},
		{nodeCPUs: 16, jobCPUs: 8},
	} {
		inRoom(t, func(t *testing.T, r *room) {
			a := r.connect("n1", "a1")
			defer a.hangUp()
			node := registration("n1", "a1")
			node.Capacity.CPUs = test.nodeCPUs
			node.Labels = map[string]string{core.LabelSockets: "2", core.LabelThreads: "2"}
			r.apply(node)

			id := r.submitWith(func(s *core.Submission) { s.Spec.CPUsPerTask = test.jobCPUs }, 1)
			r.apply(core.ApplyPlan{Plan: core.Plan{Policy: "test@1", Starts: []core.Start{{Job: id, Nodes: []string{"n1"}}}}})
			if got := a.next().GetLaunch().GetCpusPerSocket(); !slices.Equal(got, test.want) {
				t.Errorf("%d of %d CPUs: %v, want %v", test.jobCPUs, test.nodeCPUs, got, test.want)
			}
		})
	}
}
