package match

import (
	"math"

	"github.com/rowelhq/rowel/core/cluster"
)

// MemoryPerCPU returns the least and the most memory for each CPU among the nodes of a region that accept jobs. Both are
// 0 if it has none.
func (m *Matcher) MemoryPerCPU(region uint32) (least, most uint64) {
	bounds, known := m.memoryPerCPU[region]
	if !known {
		bounds = [2]uint64{math.MaxUint64, 0}
		for row := range m.regions.all[region].nodes.All() {
			if node := m.nodes.List[row]; node.Schedulable() {
				bounds[0] = min(bounds[0], cluster.MemoryPerCPU(node))
				bounds[1] = max(bounds[1], cluster.MemoryPerCPU(node))
			}
		}
		m.memoryPerCPU[region] = bounds
	}
	return min(bounds[0], bounds[1]), bounds[1]
}
