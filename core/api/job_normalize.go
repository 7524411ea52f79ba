package api

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// preferMostNodes makes a job with a node range, such as --nodes=2-4, take as many nodes as are free. It does not
// apply to the range that follows from --ntasks alone.
func preferMostNodes(job *core.Submission) {
	spec := &job.Spec
	given := func(option string) bool { return slices.Contains(job.Options, option) }
	if spec.MaxNodes <= spec.Nodes || !given("nodes") || given("use-min-nodes") {
		return
	}
	terms := *spec.On()
	terms.Spread = true
	if perNode := terms.TasksPerNode; perNode > 1 && !given("ntasks") && spec.Tasks == spec.Nodes*perNode {
		// Each further node brings its own tasks, so the share of a node must not shrink.
		if !terms.Overcommit {
			cpus := min(uint64(perNode)*uint64(spec.CPUsPerTask), core.MaxCPUsPerTask)
			terms.CPUsPerNode = max(terms.CPUsPerNode, uint32(cpus))
		}
		spec.Gres, terms.GresPerTask = spec.Gres.Plus(terms.GresPerTask.Times(perNode)), ""
	}
	spec.Terms = &terms
}

// noteAllMemory records an explicit request for 0 memory, which the amounts cannot tell from no request.
func noteAllMemory(job *core.Submission) {
	given := slices.Contains(job.Options, "mem") || slices.Contains(job.Options, "mem-per-cpu")
	if given && !job.Spec.RequestsMemory() {
		terms := *job.Spec.On()
		terms.AllMemory, job.Spec.Terms = true, &terms
	}
}

// levelOfCPULayout is the feature level from which jobs can have a core.CPULayout.
const levelOfCPULayout = 4

// restrictToPlainCores serves --hint=nomultithread during a rolling upgrade as the older controllers do: on nodes
// with one thread per core.
func restrictToPlainCores(spec *core.JobSpec) {
	if on := spec.Terms; on != nil && on.Layout == (core.CPULayout{ThreadsPerCore: 1}) {
		on.Layout, on.Constraint = core.CPULayout{}, core.JoinConstraints(on.Constraint, core.LabelThreads+"=1")
	}
}
