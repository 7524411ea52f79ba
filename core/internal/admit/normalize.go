package admit

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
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
		RoundTime(&spec.TimeLimit)
		if spec.Terms != nil {
			RoundTime(&spec.Terms.MinTime)
		}
	}
	preferMostNodes(job)
	if spec.Terms != nil {
		normalizeLayout(&spec.Terms.Layout)
	}
}

func normalizeLayout(layout *core.CPULayout) {
	if layout.SiblingThreads {
		layout.ThreadsPerCore = 0
	}
}

// RoundTime rounds a time limit up to whole minutes, as Slurm does. It skips nil.
func RoundTime(limit *time.Duration) {
	if limit != nil && *limit > 0 {
		*limit = (min(*limit, core.MaxTimeLimit+1) + time.Minute - 1).Truncate(time.Minute)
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
