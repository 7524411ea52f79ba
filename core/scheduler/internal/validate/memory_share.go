package validate

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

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
		for i, need := range c.Spec.Needs(uint32(len(start.Nodes)), start.Shares) {
			row := q.Nodes.Rows[start.Nodes[i]]
			if v.nodes.closed[row] || q.Nodes.Owners[start.Nodes[i]] != nil { // one user's jobs have it
				continue
			}
			wanted, counted := own[i], c.Spec.Charged(need, q.Nodes.List[row].ThreadsPerCore()).MemoryMiB
			if c.SkippedMemory > 0 {
				counted = 0
			}
			if awaited[start.Nodes[i]] {
				wanted = start.MemoryShares[i]
			}
			more := min(max(wanted, counted)-counted, v.nodes.free[row].MemoryMiB)
			start.MemoryShares[i] = counted + more
			v.nodes.free[row].MemoryMiB -= more
		}
	}
}

// withYielders adds to the victims the jobs whose memory shares a preemptor with a request needs, unseen by the policy.
func (v *Validator) withYielders(proposal abi.Proposal, victims []core.JobID) []core.JobID {
	c, q, running := v.window.Jobs[proposal.Job], v.window.Queue, &v.input.Running
	if c.SkippedMemory == 0 || c.Spec.Omits(core.OmittedMemoryShare) {
		return victims
	}
	for _, node := range v.plan.NodesOf(proposal) {
		name, found := q.Nodes.List[node].Name, v.nodes.free[node].MemoryMiB
		var others []core.JobID
		for row, on := range running.Node {
			id := core.JobID(running.Job[row])
			if on != node || q.Nodes.YieldedMemory(id, name) == 0 || !v.mayPreempt(proposal.Job, uint32(row)) {
				continue
			}
			if slices.Contains(victims, id) || q.Source.Job(id).State == core.JobSuspended {
				found += q.Nodes.YieldedMemory(id, name)
			} else {
				others = append(others, id)
			}
		}
		for _, id := range slices.Backward(others) { // the youngest first
			if found < c.SkippedMemory {
				victims, found = append(victims, id), found+q.Nodes.YieldedMemory(id, name)
			}
		}
	}
	return victims
}
