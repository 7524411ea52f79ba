package cluster

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// JobsPerCPU returns how many jobs of its partition may share each CPU of a job that starts now, or 0 if the job
// keeps its CPUs to itself.
func (r *Rules) JobsPerCPU(job *core.JobSpec) uint32 {
	p := r.partitions[job.Partition]
	if p == nil {
		return 0
	}
	if rule := p.jobs.Oversubscribe; rule.Jobs > 1 && (rule.Force || job.On().Oversubscribe && !job.Exclusive) {
		return rule.Jobs
	}
	return 0
}

// Oversubscribed returns the partitions whose jobs may share CPUs, in the order of the specification.
func (r *Rules) Oversubscribed() (names []string) {
	for i := range r.spec.Partitions {
		if name := r.spec.Partitions[i].Name; r.partitions[name].jobs.Oversubscribe.Jobs > 1 {
			names = append(names, name)
		}
	}
	return names
}

// SharedCPUs is the use of a node's CPUs, as the sharing jobs of one partition see it.
type SharedCPUs struct {
	usable uint32   // all CPUs, less those that jobs keep to themselves
	jobs   []uint32 // the CPUs of each sharing job of the partition
}

// SharedCPUsOf reads the jobs that hold resources on a node.
func SharedCPUsOf(node *core.Node, partition string, jobs iter.Seq[*core.Job]) SharedCPUs {
	s := SharedCPUs{usable: node.Capacity.CPUs}
	for job := range jobs {
		cpus := job.Holds(core.Placement{Resources: job.ShareOf(node.Name)}).CPUs
		if job.PlacedBy().JobsPerCPU == 0 {
			s.usable -= min(s.usable, cpus)
		} else if job.Spec.Partition == partition {
			s.jobs = append(s.jobs, cpus)
		}
	}
	return s
}

// Most returns the most CPUs that a further job can have if no CPU runs more than perCPU jobs.
func (s SharedCPUs) Most(perCPU uint32) uint32 {
	left := uint64(s.usable) * uint64(perCPU)
	for _, cpus := range s.jobs {
		left -= min(left, uint64(cpus))
	}
	return uint32(min(left, uint64(s.usable)))
}

// InOneRow returns the CPUs that placement offers, which is at most Most. As in Slurm, the jobs are packed into perCPU
// rows of the node's CPUs, and a job lies within one row.
func (s SharedCPUs) InOneRow(perCPU uint32) uint32 {
	var free []uint32 // of each row in use
	for _, cpus := range slices.Backward(slices.Sorted(slices.Values(s.jobs))) {
		if row := slices.IndexFunc(free, func(left uint32) bool { return left >= cpus }); row >= 0 {
			free[row] -= cpus
		} else {
			free = append(free, s.usable-min(s.usable, cpus))
		}
	}
	if len(free) < int(perCPU) {
		return s.Most(perCPU)
	}
	return min(slices.Max(free), s.Most(perCPU))
}
