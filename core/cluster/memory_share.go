package cluster

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job that requests no memory reserves a share of each node's, in proportion to its CPUs. The scheduler chooses the
// amounts, and Apply checks that they are free and within the limits.

// ReservesMemoryShare reports whether a job of the class gets a memory share. One that preemption may suspend gets none,
// because a policy counts the memory of a suspended job as kept, and would find no room for the preemptor.
func (r *Rules) ReservesMemoryShare(class *Class, job *core.JobSpec) bool {
	return !r.isLegacy && job.LacksMemory() && class.Level.Preempt != core.PreemptSuspend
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
