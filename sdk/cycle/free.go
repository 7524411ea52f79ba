package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Free holds the free resources of each node, by row, and the remainder of each limit.
type Free struct {
	CPUs   []uint32
	Memory []uint32 // MiB
	Gres   []uint32 // by node and kind, as in abi.GresColumns
	Limits []uint64
}

func freeIn(p *abi.Picture) Free {
	return Free{
		CPUs: slices.Clone(p.Nodes.CPUsFree), Memory: slices.Clone(p.Nodes.MemoryFree),
		Gres: slices.Clone(p.Gres.Free), Limits: slices.Clone(p.Limits.Left),
	}
}

// busyIn returns the nodes on which something runs, if any job wants a node for itself.
func busyIn(p *abi.Picture) []bool {
	if !slices.Contains(p.Demands.Whole, 1) {
		return nil
	}
	busy := make([]bool, p.Nodes.Len())
	for _, n := range p.Running.Node {
		busy[n] = true
	}
	return busy
}

// Permits reports whether the limits allow one more start of the job.
func (c *Cycle) Permits(job uint32) bool { return c.Jobs.Takes[job] == 0 || c.leaveRoom(job) }

func (c *Cycle) leaveRoom(job uint32) bool {
	limits, amounts := c.Limits.Takes(c.Jobs.Takes[job])
	for i, limit := range limits {
		if c.Free.Limits[limit] < amounts[i] {
			return false
		}
	}
	return true
}

// Whole reports whether a demand is exclusive, and so needs idle nodes.
func (c *Cycle) Whole(demand uint32) bool { return demand != 0 && c.Demands.Whole[demand] != 0 }

// Suits reports whether a node can satisfy a demand now. A demand covers everything except CPUs and memory.
func (c *Cycle) Suits(node, demand uint32) bool {
	if demand == 0 {
		return true
	}
	if c.Whole(demand) && c.busy[node] {
		return false
	}
	kinds := c.Gres.Len()
	for kind, free := range c.Free.Gres[int(node)*kinds:][:kinds] {
		if free < c.Needs(demand, node, kind) {
			return false
		}
	}
	g := c.GPUs(node)
	return g == nil || g.fits(demand)
}

// Needs returns the count of one kind of generic resource that a demand uses on a node. An untyped demand
// uses the node's type. If the node has several types, the controller chooses among them, and only the
// untyped total is counted.
func (c *Cycle) Needs(demand, node uint32, kind int) uint32 {
	kinds, of := c.Gres.Len(), int(c.Gres.Of[kind])
	if total := c.Gres.Total[int(node)*kinds:]; total[kind] == total[of] {
		kind = of
	}
	return c.Demands.Gres[int(demand)*kinds+kind]
}

func (c *Cycle) takeLimits(job uint32) {
	limits, amounts := c.Limits.Takes(c.Jobs.Takes[job])
	for i, limit := range limits {
		c.Free.Limits[limit] -= amounts[i]
	}
}

// takeDemand takes what a start needs of a node besides CPUs and memory.
func (c *Cycle) takeDemand(job, n, demand, device uint32) {
	if c.busy != nil {
		c.busy[n] = true
	}
	if demand == 0 {
		return
	}
	kinds := c.Gres.Len()
	free := c.Free.Gres[int(n)*kinds:][:kinds]
	for kind := range free {
		free[kind] -= c.Needs(demand, n, kind)
	}
	if g := c.GPUs(n); g.Concerns(demand) {
		g.start(demand, c.Jobs.Limit[job], device)
	}
	if c.Whole(demand) {
		c.Free.CPUs[n], c.Free.Memory[n] = 0, 0
		clear(free)
	}
}
