package validate

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// nodeAccounts is the effect of a plan on the nodes. Its slices are by node row.
type nodeAccounts struct {
	queue  *eligible.Queue
	free   []core.Resources
	closed []bool   // a start of the plan takes the whole node
	listed []uint32 // the last list that named the node
	lists  uint32   // counts calls of checkAllowed

	cpusLeft map[string][]uint32 // by partition, of those with a limit on CPUs per node
}

func (n *nodeAccounts) reset(q *eligible.Queue) {
	rows := len(q.Nodes.List)
	*n = nodeAccounts{q, append(n.free[:0], q.Nodes.Free...), buffer.Zeroed(n.closed, rows), buffer.Zeroed(n.listed, rows), 0, cpusLeftIn(q)}
}

func cpusLeftIn(q *eligible.Queue) (left map[string][]uint32) {
	for _, p := range q.Nodes.CPULimits() {
		lazymap.Set(&left, p.Name, q.Nodes.CPUsLeft(p))
	}
	return left
}

// checkAllowed checks that the nodes exist, are distinct and are in the job's set.
func (n *nodeAccounts) checkAllowed(c *eligible.Candidate, rows []uint32) error {
	n.lists++
	all, set := n.queue.Nodes.List, n.queue.Match.Sets.Nodes(c.Set)
	for _, row := range rows {
		switch {
		case uint64(row) >= uint64(len(all)):
			return violationf(wrongNodes, "job %s is started on node %d of %d", c.Job.DisplayID(), row, len(all))
		case n.listed[row] == n.lists:
			return violationf(wrongNodes, "job %s is started twice on node %s", c.Job.DisplayID(), all[row].Name)
		case !set.Has(int(row)):
			return violationf(wrongNodes, "job %s is not allowed on node %s", c.Job.DisplayID(), all[row].Name)
		}
		n.listed[row] = n.lists
	}
	return nil
}

// checkCapacity checks CPUs and memory, which every policy must count.
func (n *nodeAccounts) checkCapacity(a *allocation) error {
	for i, row := range a.rows {
		if need := a.need(i); need.CPUs > n.free[row].CPUs || need.MemoryMiB > n.free[row].MemoryMiB {
			return violationf(oversubscription, "job %s needs %v on node %s, which has %v left",
				a.Job.DisplayID(), need, n.queue.Nodes.List[row].Name, n.free[row])
		}
	}
	return nil
}

// fits reports whether a node still has everything that a job needs.
func (n *nodeAccounts) fits(c *eligible.Candidate, need core.Resources, row int) bool {
	node, free := n.queue.Nodes.List[row], n.free[row]
	if left := n.cpusLeft[c.Spec.Partition]; left != nil && c.Allocation().CPUs > left[row] {
		return false
	}
	return !n.closed[row] && (!c.Whole || node.Jobs == 0 && free == node.Capacity) && need.FitsIn(free)
}

// fitsGPU reports whether a job's shards fit on the GPU that the policy chose on node i of the allocation, if any.
func (n *nodeAccounts) fitsGPU(a *allocation, i int) bool {
	if a.gpus == nil {
		return true
	}
	_, fits := a.need(i).OnGPU(a.gpus[i], n.free[a.rows[i]])
	return fits && !a.Whole
}

// enoughFit reports whether a job could still start.
func (n *nodeAccounts) enoughFit(c *eligible.Candidate) bool {
	missing := c.Nodes
	for row := range n.queue.Match.Sets.Nodes(c.Set).All() {
		if n.fits(c, c.Need, row) {
			if missing--; missing == 0 {
				return true
			}
		}
	}
	return false
}

func (n *nodeAccounts) allocate(a *allocation) {
	for i, row := range a.rows {
		held, _ := a.need(i).OnGPU(a.gpu(i), n.free[row])
		n.free[row], n.closed[row] = n.free[row].Minus(held), a.Whole
		if left := n.cpusLeft[a.Spec.Partition]; left != nil {
			left[row] -= a.Allocation().CPUs
		}
	}
}
