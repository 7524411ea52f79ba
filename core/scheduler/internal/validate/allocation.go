package validate

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// allocation is the nodes that a proposal gives a job, and its shares of them.
type allocation struct {
	*eligible.Candidate
	rows   []uint32
	shares []core.Share     // nil: even
	needs  []core.Resources // likewise
}

// allocationOf checks the node count and the shares of a proposal.
func (v *Validator) allocationOf(proposal abi.Proposal) (allocation, error) {
	c := v.window.Jobs[proposal.Job]
	a := allocation{Candidate: c, rows: v.plan.NodesOf(proposal)}
	parts := v.plan.SharesOf(proposal)
	if parts == nil {
		if uint32(len(a.rows)) != c.Nodes {
			return a, violationf(wrongNodes, "job %s is given %d nodes but requests %d",
				c.Job.DisplayID(), len(a.rows), c.Nodes)
		}
		return a, nil
	}
	var split abi.Split
	if c.Split != nil {
		split = v.input.SplitOf(proposal.Job)
	}
	if !split.Allows(parts) {
		return a, violationf(wrongNodes, "job %s is given shares that are not its request", c.Job.DisplayID())
	}
	for _, part := range parts {
		a.shares = append(a.shares, c.Split.Share(part.Tasks, part.Gres))
	}
	a.needs = c.Spec.Needs(uint32(len(parts)), a.shares)
	for i := range a.needs {
		a.needs[i] = c.Spec.Charged(a.needs[i], c.Split.Threads)
	}
	return a, nil
}

// need returns what the policy must count on node i of the allocation.
func (a *allocation) need(i int) core.Resources {
	if a.needs == nil {
		return a.Need
	}
	return a.needs[i]
}

// inHostOrder sorts nodes as host lists name them, and their shares with them. So a job's script and its rank 0 run on
// the first node of every list.
func inHostOrder(nodes []string, shares []core.Share) ([]string, []core.Share) {
	if len(nodes) < 2 {
		return nodes, shares
	}
	sorted, err := core.ExpandHosts(core.FoldHosts(nodes))
	if err != nil || len(sorted) != len(nodes) {
		return nodes, shares
	}
	if shares == nil || slices.Equal(sorted, nodes) {
		return sorted, shares
	}
	of, moved := make(map[string]core.Share, len(nodes)), make([]core.Share, len(nodes))
	for i, name := range nodes {
		of[name] = shares[i]
	}
	for i, name := range sorted {
		moved[i] = of[name]
	}
	return sorted, moved
}

// startOf returns the start of an allocation. It leaves out even shares, which Apply derives.
func (v *Validator) startOf(a *allocation) core.Start {
	start := core.Start{Job: a.ID, Partition: a.OtherPartition()}
	nodes, shares := inHostOrder(v.window.Queue.Nodes.Names(a.rows), a.shares)
	start.Nodes = nodes
	for i, share := range shares {
		if share != a.Spec.EvenShare(uint32(i), uint32(len(shares))) {
			start.Shares = shares
			break
		}
	}
	return start
}
