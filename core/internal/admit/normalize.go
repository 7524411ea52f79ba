package admit

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state"
)

// Normalize puts a job into one form, whatever the client's spelling.
func Normalize(view *state.View, job *core.Submission) {
	spec, rules := &job.Spec, view.Rules()
	rules.FoldNames(&spec.Account, &spec.QOS)
	spec.SetOmitted(0) // a client must not hide a second request from the admission rules
	if len(spec.From().Line) > core.MaxCommandLineBytes {
		spec.Origin.Line = "" // the job runs without it
	}
	normalizeMemory(job)
	spec.Partition = cmp.Or(spec.Partition, rules.ReservedPartition(spec))
	if job.Options != nil { // else a program has given the exact times
		RoundTimes(rules, spec.Partition, &spec.TimeLimit)
		if spec.Terms != nil {
			RoundTimes(rules, spec.Partition, &spec.Terms.MinTime)
		}
	}
	if *rules.JobRules(cmp.Or(spec.Partition, rules.Default().Name)).PreferMostNodes {
		preferMostNodes(job)
	}
	if spec.Terms != nil {
		normalizeLayout(view, &spec.Terms.Layout)
	}
	if !view.Has(feature.CPULayout) {
		restrictToPlainCores(spec)
	}
}

func normalizeLayout(view *state.View, layout *core.CPULayout) {
	layout.IdleThreadMemory = layout.IdleThreadMemory && view.Has(feature.IdleThreadMemory)
	corePerCPU := !view.Has(feature.SiblingThreads) || *cmp.Or(view.SlurmSettings().CoreForEachCPU, new(false))
	layout.SiblingThreads = layout.SiblingThreads && !corePerCPU
	if layout.SiblingThreads {
		layout.ThreadsPerCore = 0
	}
}

// RoundTimes rounds time limits up to whole minutes where a partition follows Slurm's rules for them. It skips nil.
func RoundTimes(rules *cluster.Rules, partition string, limits ...*time.Duration) {
	for _, limit := range limits {
		if limit != nil && *limit > 0 && *rules.JobRules(cmp.Or(partition, rules.Default().Name)).SlurmTimeLimits {
			*limit = (min(*limit, core.MaxTimeLimit+1) + time.Minute - 1).Truncate(time.Minute)
		}
	}
}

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

// normalizeMemory records an explicit request for 0 memory, which the amounts cannot tell from no request.
func normalizeMemory(job *core.Submission) {
	given := slices.Contains(job.Options, "mem") || slices.Contains(job.Options, "mem-per-cpu")
	if given && !job.Spec.RequestsMemory() {
		terms := *job.Spec.On()
		terms.AllMemory, job.Spec.Terms = true, &terms
	}
	if job.Spec.On().MemPerGPU > 0 && job.Spec.PerNode(1).MemoryMiB == 0 {
		job.Spec.Terms.MemPerGPU = 0 // without GPUs it would mean unlimited memory, in place of the partition's default
	}
}

// restrictToPlainCores serves --hint=nomultithread during a rolling upgrade as the older controllers do: on nodes
// with one thread per core.
func restrictToPlainCores(spec *core.JobSpec) {
	if on := spec.Terms; on != nil && on.Layout == (core.CPULayout{ThreadsPerCore: 1}) {
		on.Layout, on.Constraint = core.CPULayout{}, core.JoinConstraints(on.Constraint, core.LabelThreads+"=1")
	}
}
