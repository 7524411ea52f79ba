package inventory

import "github.com/rowelhq/rowel/core"

// CPULimits returns the partitions that limit their CPUs on each node.
func (t *Table) CPULimits() (limited []*core.Partition) {
	partitions := t.source.Rules().Spec().Partitions
	for i := range partitions {
		if partitions[i].MaxCPUsPerNode > 0 {
			limited = append(limited, &partitions[i])
		}
	}
	return limited
}

// CPUsLeft returns, by row, how many more CPUs the jobs of a partition of CPULimits may take.
func (t *Table) CPUsLeft(p *core.Partition) []uint32 {
	left := make([]uint32, len(t.List))
	for row := range left {
		left[row] = p.MaxCPUsPerNode
	}
	for job := range t.source.Allocated() {
		if !t.source.Rules().CountTogether(job.Spec.Partition, p.Name) {
			continue
		}
		for _, placement := range job.Placements {
			if row, known := t.Rows[placement.Node]; known {
				left[row] -= min(left[row], placement.CPUs)
			}
		}
	}
	return left
}
