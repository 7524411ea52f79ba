package validate

import (
	"cmp"
	"slices"
	"strings"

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
	gpus   []core.SharedGPU // nil: the policy chose none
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

// gpusOf returns the GPUs that a start chooses on its nodes, which must exist. An idle GPU gets an unused number.
func (v *Validator) gpusOf(proposal abi.Proposal) (gpus []core.SharedGPU, _ error) {
	devices, nodes := &v.input.Devices, v.plan.NodesOf(proposal)
	for i, row := range v.plan.GPUsOf(proposal) {
		gpu, opened := v.opened[row]
		switch {
		case row == abi.AnyGPU:
		case uint64(row) >= uint64(devices.Len()) || devices.Node[row] != nodes[i]:
			return nil, violationf(wrongNodes, "GPU %d is not on node %d", row, nodes[i])
		case !opened:
			gpu = v.built.SharedGPU(row)
			if gpu.Device == 0 {
				gpu.Device = uint16(v.nodes.free[nodes[i]].Shards.UnusedDevice(1))
			}
		}
		gpus = append(gpus, gpu)
	}
	return gpus, nil
}

// gpu returns the choice on node i of the allocation.
func (a *allocation) gpu(i int) core.SharedGPU {
	if a.gpus == nil {
		return core.SharedGPU{}
	}
	return a.gpus[i]
}

// need returns what the policy must count on node i of the allocation.
func (a *allocation) need(i int) core.Resources {
	if a.needs == nil {
		return a.Need
	}
	return a.needs[i]
}

// inRankOrder sorts a job's nodes as host lists name them, and a value for each with them. So its script and its rank 0 run
// on the first node of every list. Where the topology asks for that, their leaf switches or blocks count first.
func inRankOrder[T any](q *eligible.Queue, c *eligible.Candidate, nodes []string, values []T) ([]string, []T) {
	if len(nodes) < 2 {
		return nodes, values
	}
	sorted, err := sortHosts(nodes)
	if err != nil || len(sorted) != len(nodes) {
		return nodes, values
	}
	if network := q.Topology.Partition(c.Spec.Partition); network.RankNodes {
		slices.SortStableFunc(sorted, func(a, b string) int { return cmp.Compare(network.Leaf(a), network.Leaf(b)) })
	}
	if values == nil || slices.Equal(sorted, nodes) {
		return sorted, values
	}
	of, moved := make(map[string]T, len(nodes)), make([]T, len(nodes))
	for i, name := range nodes {
		of[name] = values[i]
	}
	for i, name := range sorted {
		moved[i] = of[name]
	}
	return sorted, moved
}

// sortHosts returns names in the order of their host list. If all have equally long prefixes and numbers, as at most sites,
// that is the order of their bytes, which is much faster to find.
func sortHosts(names []string) ([]string, error) {
	const mostDigits = 9 // of a number in a host list
	prefixLength := func(name string) int { return len(strings.TrimRight(name, "0123456789")) }
	prefix, length := prefixLength(names[0]), len(names[0])
	numbered := prefix > 0 && prefix < length && length-prefix <= mostDigits
	differs := func(name string) bool { return len(name) != length || prefixLength(name) != prefix }
	if !numbered || slices.ContainsFunc(names, differs) {
		return core.ExpandHosts(core.FoldHosts(names))
	}
	sorted := slices.Clone(names)
	slices.Sort(sorted)
	return slices.Compact(sorted), nil
}

// startOf returns the start of an allocation. It leaves out even shares, which Apply derives.
func (v *Validator) startOf(a *allocation) core.Start {
	start := core.Start{Job: a.ID, Partition: a.OtherPartition()}
	q := v.window.Queue
	names := q.Nodes.Names(a.rows)
	nodes, shares := inRankOrder(q, a.Candidate, names, a.shares)
	start.Nodes, start.Blocked = nodes, blockedBy(q, a.Spec, nodes)
	if a.gpus != nil {
		_, start.GPUs = inRankOrder(q, a.Candidate, names, a.gpus)
	}
	for i, share := range shares {
		if share != a.Spec.EvenShare(uint32(i), uint32(len(shares))) {
			start.Shares = shares
			break
		}
	}
	start.MemoryShares = q.MemoryShares(a.Request, &start, false)
	return start
}
