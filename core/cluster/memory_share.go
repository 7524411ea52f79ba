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

// YieldsMemoryShare reports whether a job that suspends one of the class may take its share, which could otherwise leave no
// room. Apply does not count such a share as allocated. The scheduler keeps other jobs from it.
func (c *Class) YieldsMemoryShare() bool { return c.Level.Preempt == core.PreemptSuspend }

// Suspends reports whether preemption suspends the jobs of any partition or QOS.
func (r *Rules) Suspends() bool {
	return slices.ContainsFunc(r.spec.Partitions, func(p core.Partition) bool { return p.Preempt == core.PreemptSuspend }) ||
		slices.ContainsFunc(r.spec.QOS, func(q core.QOS) bool { return q.Preempt == core.PreemptSuspend })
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
