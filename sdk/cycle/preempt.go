package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// making is what a cycle knows of jobs that make way for others. It is made when it is first asked.
type making struct {
	on    [][]uint32 // by node: rows of what runs there
	soon  []uint64   // by node, Amounts: what is free when those are gone that end, besides Free
	going []bool     // by row: this plan preempts its job
}

// Amounts returns the length of a resource vector: CPUs, MiB of memory, then each kind of generic resource.
func (c *Cycle) Amounts() int { return 2 + c.Gres.Len() }

func (c *Cycle) makeWay() *making {
	if c.making != nil {
		return c.making
	}
	m := &making{on: make([][]uint32, c.Nodes.Len()), soon: make([]uint64, c.Nodes.Len()*c.Amounts()), going: make([]bool, c.Running.Len())}
	counts := make([]int, c.Nodes.Len())
	for _, n := range c.Running.Node {
		counts[n]++
	}
	rows := make([]uint32, c.Running.Len())
	for n, count := range counts {
		m.on[n], rows = rows[:0:count], rows[count:]
	}
	c.making = m
	for row, n := range c.Running.Node {
		m.on[n] = append(m.on[n], uint32(row))
		if c.Running.Ending[row] != 0 {
			c.give(uint32(row), true)
		}
	}
	return m
}

// On returns the rows of Running on a node. The caller must not change them.
func (c *Cycle) On(node uint32) []uint32 { return c.makeWay().on[node] }

// MayPreempt reports whether a pending job may preempt the job of a running row. It is false if that job is
// already ending or being preempted.
func (c *Cycle) MayPreempt(job, row uint32) bool {
	return !c.Leaving(row) && c.Levels.May(c.Jobs.Level[job], c.Running.Level[row])
}

// MayPreemptPeer is MayPreempt for two jobs of a partition that sets preempt_peers. It requires abi.InputPeers.
func (c *Cycle) MayPreemptPeer(job, row uint32) bool {
	return c.Picture.MayPreemptPeer(job, row) && !c.Leaving(row)
}

// Leaving reports whether the job of a running row is ending, or is preempted by this plan.
func (c *Cycle) Leaving(row uint32) bool {
	return c.Running.Ending[row] != 0 || c.making != nil && c.making.going[row]
}

// Soon appends the resource vector that will be free on a node once ending and preempted jobs have exited,
// less the resources set aside there for preempting jobs.
func (c *Cycle) Soon(node uint32, to []uint64) []uint64 {
	soon, kinds := c.makeWay().soon[int(node)*c.Amounts():], c.Gres.Len()
	to = append(to, uint64(c.Free.CPUs[node])+soon[0], uint64(c.Free.Memory[node])+soon[1])
	for kind, free := range c.Free.Gres[int(node)*kinds:][:kinds] {
		to = append(to, uint64(free)+soon[2+kind])
	}
	return to
}

// Releasing returns what Soon adds to Free: Amounts values for each node. It is shared: do not change it.
func (c *Cycle) Releasing() []uint64 { return c.makeWay().soon }

// Asked appends the resource vector that a job needs on a node. An exclusive job needs all its CPUs, and
// the memory that jobs would not keep if they were suspended.
func (c *Cycle) Asked(job, node uint32, to []uint64) []uint64 {
	return c.Vector(c.evenNeed(job), node, to)
}

// Vector is Asked for any need. Both leave out divided GPUs, for which there is GPUs.FitsWithout.
func (c *Cycle) Vector(need Need, node uint32, to []uint64) []uint64 {
	if c.Whole(need.Demand) {
		to = append(to, uint64(max(c.Nodes.CPUs[node], need.CPUs)), uint64(max(c.memoryBesideSuspended(node), need.Memory)))
	} else {
		to = append(to, uint64(need.CPUs), uint64(need.Memory))
	}
	for kind := range c.Gres.Len() {
		if to = append(to, 0); !c.GPUs(node).Counts(kind) {
			to[len(to)-1] = uint64(c.Needs(need.Demand, node, kind))
		}
	}
	return to
}

func (c *Cycle) memoryBesideSuspended(node uint32) uint32 {
	memory := c.Nodes.Memory[node]
	for _, row := range c.On(node) {
		if c.Running.Ending[row] == 0 && c.Levels.Preempt[c.Running.Level[row]] == abi.PreemptSuspend {
			memory -= min(memory, c.Running.Memory[row])
		}
	}
	return memory
}

// Given appends the resource vector that preempting a running row frees. A suspended job frees only its CPUs.
func (c *Cycle) Given(row uint32, to []uint64) []uint64 {
	return c.held(row, c.Levels.Preempt[c.Running.Level[row]] != abi.PreemptSuspend, to)
}

func (c *Cycle) held(row uint32, all bool, to []uint64) []uint64 {
	to = append(to, uint64(c.Running.CPUs[row]))
	if !all {
		return append(to, make([]uint64, c.Amounts()-1)...)
	}
	to = append(to, uint64(c.Running.Memory[row]))
	for kind := range c.Gres.Len() {
		to = append(to, uint64(c.Needs(c.Running.Demand[row], c.Running.Node[row], kind)))
	}
	return to
}

// give notes that what a row holds is free soon: all of it, or what its job gives when it makes way.
func (c *Cycle) give(row uint32, all bool) {
	all = all || c.Levels.Preempt[c.Running.Level[row]] != abi.PreemptSuspend
	soon := c.making.soon[int(c.Running.Node[row])*c.Amounts():]
	for i, amount := range c.held(row, all, nil) {
		soon[i] += amount
	}
}

// Preempt proposes to preempt running jobs, each identified by one of its rows, and then to start the pending
// job on the nodes. The resources that it needs there are set aside for the rest of the cycle. Without
// victims, the job waits for jobs that are already ending. Preempt returns false and proposes nothing if the
// controller would reject the proposal or it would not free enough.
func (c *Cycle) Preempt(job uint32, nodes, victims []uint32) bool {
	return c.PreemptShares(job, nodes, nil, victims)
}

// PreemptShares is Preempt with a share for each node. With nil shares it is Preempt.
func (c *Cycle) PreemptShares(job uint32, nodes []uint32, shares []abi.Share, victims []uint32) bool {
	needs := c.needsOf(job, len(nodes), shares)
	if c.left[job] == 0 || needs == nil || !c.Permits(job) || !c.eligible(job, nodes) ||
		slices.ContainsFunc(victims, func(row uint32) bool { return !c.MayPreempt(job, row) && !c.MayPreemptPeer(job, row) }) {
		return false
	}
	m, before := c.makeWay(), slices.Clone(c.makeWay().soon)
	var rows []int
	for _, victim := range victims {
		id := c.Running.Job[victim]
		for row, other := range c.Running.Job { // on all its nodes
			if other == id {
				m.going[row], rows = true, append(rows, row)
				c.give(uint32(row), false)
			}
		}
	}
	if !c.roomSoon(nodes, needs) {
		for _, row := range rows {
			m.going[row] = false
		}
		m.soon = before
		return false
	}
	at := c.Now
	for i, n := range nodes {
		c.keep(needs[i], n)
		for _, row := range m.on[n] {
			if c.Running.Ending[row] != 0 {
				at = max(at, c.Running.End[row])
			}
		}
	}
	c.takeLimits(job)
	c.useStart(job)
	if len(victims) == 0 && c.ComponentsOf(job) == nil {
		c.ReserveShares(job, at, nodes, shares)
		return true
	}
	first := uint32(len(c.plan.Victims))
	c.plan.Victims = append(c.plan.Victims, victims...)
	proposal := abi.Proposal{Kind: abi.Preempt, Job: job, FirstVictim: first, VictimCount: uint32(len(victims))}
	c.plan.AddShares(proposal, nodes, shares)
	return true
}

// OrderLicenseVictims sets the order in which a job of Reclaims.Job preempts rows of Reclaims.Holder, if this plan starts
// it. It returns false if the job lacks no license, or has an order already.
func (c *Cycle) OrderLicenseVictims(job uint32, holders []uint32) bool {
	_, lacks := slices.BinarySearch(c.Reclaims.Job, job)
	if !lacks || slices.ContainsFunc(c.plan.VictimOrders, func(o abi.VictimOrder) bool { return o.Job == job }) {
		return false
	}
	c.plan.VictimOrders = append(c.plan.VictimOrders, abi.VictimOrder{Job: job, Holders: slices.Clone(holders)})
	return true
}

// roomSoon reports whether the nodes will have room for the needs.
func (c *Cycle) roomSoon(nodes []uint32, needs []Need) bool {
	for at, n := range nodes {
		if c.Whole(needs[at].Demand) && !c.emptySoon(n) {
			return false
		}
		if g := c.GPUs(n); g.Concerns(needs[at].Demand) && !g.FitsWithout(needs[at].Demand, nil) {
			return false
		}
		soon := c.Soon(n, nil)
		for i, need := range c.Vector(needs[at], n, nil) {
			if soon[i] < need {
				return false
			}
		}
	}
	return true
}

// emptySoon reports whether every job on a node is ending or preempted.
func (c *Cycle) emptySoon(node uint32) bool {
	return !slices.ContainsFunc(c.making.on[node], func(row uint32) bool { return !c.Leaving(row) })
}

// keep takes what a job needs of a node: what is free first, and the rest of what will be.
func (c *Cycle) keep(asked Need, node uint32) {
	if g := c.GPUs(node); g.Concerns(asked.Demand) { // any other start could change which GPUs it gets
		g.kept = true
		g.clearCounts()
	}
	soon, kinds := c.making.soon[int(node)*c.Amounts():], c.Gres.Len()
	free := append([]*uint32{&c.Free.CPUs[node], &c.Free.Memory[node]}, make([]*uint32, kinds)...)
	for kind := range kinds {
		free[2+kind] = &c.Free.Gres[int(node)*kinds+kind]
	}
	for i, need := range c.Vector(asked, node, nil) {
		now := min(uint64(*free[i]), need)
		*free[i] -= uint32(now)
		soon[i] -= need - now
	}
}
