package state

import "github.com/rowelhq/rowel/core"

// exceedsPartitionCPUs returns why the partition's limit on CPUs per node forbids a start, or nil.
func (e *entry) exceedsPartitionCPUs(job *core.Job, start core.Start) error {
	p := e.classes.Of(e.rules, job.Spec).Partition
	if p.MaxCPUsPerNode == 0 {
		return nil
	}
	e.flush()
	for _, placement := range e.placements(job.Spec, start) {
		used := placement.CPUs
		for other := range e.tables.jobs.on(placement.Node) {
			if other.Spec.Partition == p.Name {
				used += other.ShareOf(placement.Node).CPUs
			}
		}
		if used > p.MaxCPUsPerNode {
			return core.Refuse(core.Conflict, "partition_cpus_per_node", p.Name, p.MaxCPUsPerNode)
		}
	}
	return nil
}
