package cluster

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job that requests no memory reserves a share of each node's, in proportion to its CPUs. The scheduler chooses the
// amounts, and Apply keeps them within the free memory and the limits.

// ReservesMemoryShare reports whether a job gets a memory share.
func (r *Rules) ReservesMemoryShare(job *core.JobSpec) bool { return !r.isLegacy && job.LacksMemory() }

// YieldsMemoryShare reports whether the share of the class's jobs stays free for others. A suspended job keeps its memory,
// so a share that is held could leave no room for the preemptor.
func (c *Class) YieldsMemoryShare() bool { return c.Level.Preempt == core.PreemptSuspend }

// MaySuspend reports whether the jobs of a level can suspend any others.
func (r *Rules) MaySuspend(by Level) bool {
	suspends := func(p *Partition, qos string) bool {
		level := r.levelOf(p, qos)
		return level.Preempt == core.PreemptSuspend && r.Preempts(by, level)
	}
	for _, partition := range r.spec.Partitions {
		p := r.partitions[partition.Name]
		if suspends(p, "") || slices.ContainsFunc(r.spec.QOS, func(q core.QOS) bool { return suspends(p, q.Name) }) {
			return true
		}
	}
	return false
}

// MemoryPerCPU returns a node's memory for each of its CPUs, in MiB.
func MemoryPerCPU(node *core.Node) uint64 {
	return node.Capacity.MemoryMiB / uint64(max(node.Capacity.CPUs, 1))
}

// WithMemoryShare returns a copy of a job that requests its share of nodes with so much memory for each CPU. Jobs that
// share a CPU also divide its memory.
func (r *Rules) WithMemoryShare(job *core.JobSpec, perCPU uint64) *core.JobSpec {
	with, origin := *job, job.From()
	origin.Omitted |= core.OmittedMemoryShare
	with.MemPerCPU, with.Origin = perCPU/uint64(max(r.JobsPerCPU(job), 1)), &origin
	return &with
}

// WithOptionalShare returns a copy of a job from WithMemoryShare that does not wait until its share is free.
func WithOptionalShare(job *core.JobSpec) *core.JobSpec {
	optional := *job
	editTerms(&optional).UncountedMemory = true
	return &optional
}

// ForLimits is core.JobSpec.Charged with a memory share, also an optional one.
func ForLimits(job *core.JobSpec, need core.Resources, threads uint32) core.Resources {
	if job.Omits(core.OmittedMemoryShare) && job.On().UncountedMemory {
		job = new(*job)
		editTerms(job).UncountedMemory = false
	}
	return job.Charged(need, threads)
}

// checkMemoryShare returns a Denied error if a job's smallest share exceeds a limit that refuses jobs.
func (r *Rules) checkMemoryShare(job core.JobSpec, nodes iter.Seq[*core.Node]) error {
	if !r.ReservesMemoryShare(&job) || job.On().Partitions != "" || len(r.qos)+len(r.accounts) == 0 || job.Validate() != nil {
		return nil
	}
	r.Assign(&job)
	r.Complete(&job)
	class := r.Class(KeyOf(&job))
	if class.Partition == nil || class.waits || !job.LacksMemory() || !class.LimitsMemory() {
		return nil
	}
	var perCPU []uint64
	for node := range r.Candidates(&job, nodes) {
		perCPU = append(perCPU, MemoryPerCPU(node))
	}
	if len(perCPU) == 0 || class.tooMuch(&job, job.Nodes, true) != (Verdict{}) { // Class.Admit reports the latter
		return nil
	}
	if v := class.tooMuch(r.WithMemoryShare(&job, slices.Min(perCPU)), job.Nodes, true); v != (Verdict{}) {
		return v.Error(core.Denied)
	}
	return nil
}

// LimitsMemory reports whether any limit of the class counts memory.
func (c *Class) LimitsMemory() bool {
	return slices.ContainsFunc(c.perJob, Limit.countsMemory) || slices.ContainsFunc(c.held, Limit.countsMemory)
}

func (l Limit) countsMemory() bool { return l.Measure == MemoryMiB || l.resource == MemoryMiB }

// of returns a demand that was derived from a job's request, with the memory in the field for its kind.
func (d Demand) of(job *core.JobSpec) Demand {
	if job.Omits(core.OmittedMemoryShare) {
		d.MemoryMiB, d.MemoryShareMiB = 0, d.MemoryMiB
	}
	return d
}

// exceededBy is exceeded, and names a memory share as the cause.
func (l *Limit) exceededBy(d *Demand, amount uint64) Verdict {
	v := l.exceeded(amount)
	if d.MemoryShareMiB > 0 && l.countsMemory() {
		return Why(v.Reason, "job_size_limit_share", v.Coded)
	}
	return v
}
