package validate

import "github.com/rowelhq/rowel/core"

// raiseMemoryShares gives the starts without a memory request the share of the nodes that they have got, from the memory
// that the plan leaves free. It takes none from a node that a pending job is waiting for.
func (v *Validator) raiseMemoryShares() {
	if len(v.jobs.raisable) == 0 {
		return
	}
	q, awaited := v.window.Queue, map[string]bool{}
	await := func(nodes []string) {
		for _, name := range nodes {
			awaited[name] = true
		}
	}
	for _, expected := range v.Expected {
		await(expected.Nodes)
	}
	for _, preempt := range v.Preempts {
		await(preempt.Nodes)
	}
	for _, start := range v.Starts {
		c := v.jobs.raisable[choice{start.Job, start.Partition}]
		if c == nil {
			continue
		}
		for i, need := range c.Spec.Needs(uint32(len(start.Nodes)), start.Shares) {
			row, share := q.Nodes.Rows[start.Nodes[i]], &start.MemoryShares[i]
			if awaited[start.Nodes[i]] || v.nodes.closed[row] {
				continue
			}
			full := max(*share, q.FullMemoryShare(c.Request, need, q.Nodes.List[row]))
			more := core.Resources{MemoryMiB: min(full-*share, v.nodes.free[row].MemoryMiB)}
			*share += more.MemoryMiB
			v.nodes.free[row] = v.nodes.free[row].Minus(more)
		}
	}
}
