package cluster

import (
	"iter"

	"github.com/rowelhq/rowel/core"
)

// NodesInUse is the nodes that jobs hold under each limit on nodes. From feature.Shares, such a limit counts a node once,
// however many of its jobs share it. The state's usage adds up the jobs' nodes, so it is only an upper bound.
type NodesInUse map[Count]map[string]bool

// FindNodesInUse reads the jobs that hold resources.
func FindNodesInUse(rules *Rules, allocated iter.Seq[*core.Job]) NodesInUse {
	var classes Classes
	inUse := NodesInUse{}
	for job := range allocated {
		inUse.Add(classes.Of(rules, job.Spec), job.Placements)
	}
	return inUse
}

// Add notes the nodes of a job of the class.
func (u NodesInUse) Add(class *Class, on []core.Placement) {
	for limit := range class.NodeLimits() {
		if u[limit.Count] == nil {
			u[limit.Count] = map[string]bool{}
		}
		for i := range on {
			u[limit.Count][on[i].Node] = true
		}
	}
}

// With returns the nodes of a count once a job has started on these too.
func (u NodesInUse) With(count Count, nodes []string) uint64 {
	all := uint64(len(u[count]))
	for _, name := range nodes {
		if !u[count][name] {
			all++
		}
	}
	return all
}

// NodeLimits yields the limits on the nodes of the class's jobs together.
func (c *Class) NodeLimits() iter.Seq[*Limit] {
	return func(yield func(*Limit) bool) {
		for i := range c.held {
			if c.held[i].Measure == Nodes && !yield(&c.held[i]) {
				return
			}
		}
	}
}
