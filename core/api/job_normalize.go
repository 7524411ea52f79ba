package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/wire"
)

// normalize returns the command of a request, with its jobs as the admission rules see them: owned by the caller, and in
// one form whatever the client's spelling.
func (d drafter) normalize(q *wire.SubmitRequest) (command core.SubmitJobs, _ error) {
	if command.RequestKey = q.GetRequestKey(); command.RequestKey == "" {
		command.RequestKey = NewRequestKey()
	}
	for i, submission := range q.GetJobs() {
		job, err := wire.ToSubmission(submission)
		if err != nil {
			return command, core.Refuse(core.Invalid, "in_request", i+1, err)
		}
		if i < len(q.GetOptions()) {
			job.Options = append([]string{}, q.GetOptions()[i].GetNames()...)
		}
		if err := d.server.sign(d.caller, &job.Spec); err != nil {
			return command, err
		}
		if err := d.server.checkGroups(d.view, &job.Spec); err != nil {
			return command, err
		}
		d.normalizeJob(&job)
		command.Jobs = append(command.Jobs, job)
	}
	if err := core.ValidateComponents(command.Jobs); err != nil {
		return command, err
	}
	shareLeadersPayload(command.Jobs)
	return command, nil
}

func (d drafter) normalizeJob(job *core.Submission) {
	spec, rules := &job.Spec, d.view.Rules()
	rules.FoldNames(&spec.Account, &spec.QOS)
	spec.SetOmitted(0) // a client must not hide a second request from the admission rules
	if len(spec.From().Line) > core.MaxCommandLineBytes {
		spec.Origin.Line = "" // the job runs without it
	}
	d.recordGroups(spec)
	normalizeMemory(job)
	spec.Partition = cmp.Or(spec.Partition, rules.ReservedPartition(spec))
	if job.Options != nil { // else a program has given the exact times
		roundTimes(rules, spec.Partition, &spec.TimeLimit)
		if spec.Terms != nil {
			roundTimes(rules, spec.Partition, &spec.Terms.MinTime)
		}
	}
	if *rules.JobRules(cmp.Or(spec.Partition, rules.Default().Name)).PreferMostNodes {
		preferMostNodes(job)
	}
	if spec.Terms != nil {
		d.normalizeLayout(&spec.Terms.Layout)
	}
	if !d.view.Has(feature.CPULayout) {
		restrictToPlainCores(spec)
	}
}

func (d drafter) normalizeLayout(layout *core.CPULayout) {
	layout.IdleThreadMemory = layout.IdleThreadMemory && d.view.Has(feature.IdleThreadMemory)
	corePerCPU := !d.view.Has(feature.SiblingThreads) || *cmp.Or(d.view.SlurmSettings().CoreForEachCPU, new(false))
	layout.SiblingThreads = layout.SiblingThreads && !corePerCPU
	if layout.SiblingThreads {
		layout.ThreadsPerCore = 0
	}
}

// resolveNames gives an update the specification's spelling of its account and QOS, and the alternates of closed partitions.
func resolveNames(rules *cluster.Rules, changes *core.JobChanges) {
	rules.FoldNames(changes.Account, changes.QOS)
	if list := changes.Partition; list != nil {
		changes.Partition = new(rules.Alternates(*list))
	}
}

// roundTimes rounds time limits up to whole minutes where a partition follows Slurm's rules for them. It skips nil.
func roundTimes(rules *cluster.Rules, partition string, limits ...*time.Duration) {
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
