package validate

// completeMemoryShares gives starts the part of their memory shares that the policy has not counted, from the memory that
// the plan leaves free. On a node that a pending job is waiting for, they get only the smallest share.
func (v *Validator) completeMemoryShares() {
	if len(v.jobs.understated) == 0 {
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
		c := v.jobs.understated[choice{start.Job, start.Partition}]
		if c == nil {
			continue
		}
		own := q.MemoryShares(c.Request, &start, true)
		if q.YieldsMemoryShare(c.Request) { // its share takes nothing from others
			copy(start.MemoryShares, own)
			continue
		}
		for i, need := range c.Spec.Needs(uint32(len(start.Nodes)), start.Shares) {
			row := q.Nodes.Rows[start.Nodes[i]]
			if v.nodes.closed[row] || q.Nodes.Owners[start.Nodes[i]] != nil { // one user's jobs have it
				continue
			}
			wanted, counted := own[i], c.Spec.Charged(need, q.Nodes.List[row].ThreadsPerCore()).MemoryMiB
			if awaited[start.Nodes[i]] {
				wanted = start.MemoryShares[i]
			}
			more := min(max(wanted, counted)-counted, v.nodes.free[row].MemoryMiB)
			start.MemoryShares[i] = counted + more
			v.nodes.free[row].MemoryMiB -= more
		}
	}
}
