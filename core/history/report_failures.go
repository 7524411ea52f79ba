package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// FailureSum is the attempts that one node has ended as NODE_FAIL for one cause. Their whole time on all their nodes counts.
type FailureSum struct {
	Node, Cause string // empty: not recorded
	Attempts    uint64
	CPUSeconds  float64
	GPUSeconds  float64
}

func (r *Report) addFailure(job *core.Job) {
	failure := job.Failed()
	lost := job.State == core.JobNodeFail || (job.State.Terminal() && failure.Node != "") // the latter for a component
	if !lost || job.StartedAt.IsZero() || !r.has(job.EndedAt) {
		return
	}
	sum := lazymap.Get(&r.failures, [2]string{failure.Node, failure.Cause}, func() *FailureSum {
		return &FailureSum{Node: failure.Node, Cause: failure.Cause}
	})
	cpus, milliGPUs := sizeOf(job)
	seconds := job.Ran(job.EndedAt).Seconds()
	if job.Spec.On().HetOffset == 0 {
		sum.Attempts++
	}
	sum.CPUSeconds += seconds * float64(cpus)
	sum.GPUSeconds += seconds * float64(milliGPUs) / 1000
}

func (r *Report) rankFailures() {
	r.NodeFailures = nil
	for sum := range maps.Values(r.failures) {
		r.NodeFailures = append(r.NodeFailures, *sum)
	}
	slices.SortFunc(r.NodeFailures, func(a, b FailureSum) int {
		return cmp.Or(cmp.Compare(b.GPUSeconds, a.GPUSeconds), cmp.Compare(b.CPUSeconds, a.CPUSeconds),
			cmp.Compare(a.Node, b.Node), cmp.Compare(a.Cause, b.Cause))
	})
}
