package match

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// withinCPULimit removes from a shape the nodes on which the job alone would exceed its partition's CPUs per node.
func (m *Matcher) withinCPULimit(spec *core.JobSpec, s Shape) Shape {
	most := m.regions.all[s.Region].partition.MaxCPUsPerNode
	if most == 0 || s.Size == 0 || s.Need.CPUs <= most && !spec.Exclusive {
		return s
	}
	if !s.Possible() && m.regions.all[s.Region].constraint.couplesNodes() { // it has no set
		return s
	}
	rows := slices.DeleteFunc(slices.Collect(m.Sets.Nodes(s.Set).All()), func(row int) bool {
		return s.Need.CPUs > most || m.nodes.List[row].Capacity.CPUs > most
	})
	s.overCPULimit = s.Possible() && uint32(len(rows)) < s.Nodes
	s.Set, s.Size = m.Sets.AddRows(rows), uint32(len(rows))
	return s
}
