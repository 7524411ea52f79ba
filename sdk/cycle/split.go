package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Need is what a job takes on one node.
type Need struct {
	CPUs, Memory uint32
	Demand       uint32 // a row of Demands
}

// NeedOf returns what a share takes. It may add a row to Demands.
func (c *Cycle) NeedOf(cost *abi.ShareCost, share abi.Share) Need {
	need := Need{Demand: cost.Demand}
	need.CPUs, need.Memory = cost.Of(share)
	if cost.UnitDemand != 0 {
		need.Demand = c.sumOfDemands(cost.Demand, cost.UnitDemand, share.Units())
	}
	return need
}

// sumOfDemands returns the row for one demand plus a multiple of another.
func (c *Cycle) sumOfDemands(once, each, times uint32) uint32 {
	key, table, kinds := [3]uint32{once, each, times}, &c.Demands, c.Gres.Len()
	if row, known := c.sums[key]; known {
		return row
	}
	if c.sums == nil { // the columns are the input's
		c.sums, table.Whole, table.Gres = map[[3]uint32]uint32{}, slices.Clone(table.Whole), slices.Clone(table.Gres)
	}
	for kind := range kinds {
		sum := uint64(table.Gres[int(once)*kinds+kind]) + uint64(times)*uint64(table.Gres[int(each)*kinds+kind])
		table.Gres = append(table.Gres, uint32(min(sum, 1<<32-1)))
	}
	c.sums[key], table.Whole = uint32(len(table.Whole)), append(table.Whole, table.Whole[once])
	return c.sums[key]
}

// needsOf returns what a job takes on each of count nodes, or nil if it does not accept the shares or the count.
func (c *Cycle) needsOf(job uint32, count int, shares []abi.Share) []Need {
	if shares == nil {
		if count == 0 || count != int(c.Jobs.Nodes[job]) {
			return nil
		}
		return slices.Repeat([]Need{c.evenNeed(job)}, count)
	}
	if !c.Splittable(job) || count != len(shares) {
		return nil
	}
	split := c.SplitOf(job)
	if !split.Allows(shares) {
		return nil
	}
	needs := make([]Need, count)
	for i, share := range shares {
		needs[i] = c.NeedOf(&split.Cost, share)
	}
	return needs
}

func (c *Cycle) evenNeed(job uint32) Need {
	return Need{c.Jobs.CPUs[job], c.Jobs.Memory[job], c.Jobs.Demand[job]}
}

// StartShares is Start with a share for each node, as the job's abi.Split allows. With nil shares it is Start.
func (c *Cycle) StartShares(job uint32, nodes []uint32, shares []abi.Share) bool {
	return c.StartOnGPUs(job, nodes, shares, nil)
}

// StartOnGPUs is StartShares with the GPU for the job's shards on each node: a row of Devices, or abi.AnyGPU. With nil
// gpus it is StartShares. A plan that chooses for one start on a node must choose for all starts with shards there, or
// the controller may confuse its idle GPUs.
func (c *Cycle) StartOnGPUs(job uint32, nodes []uint32, shares []abi.Share, gpus []uint32) bool {
	if shares == nil && gpus == nil {
		return c.Start(job, nodes...)
	}
	if int(job) >= len(c.left) || c.left[job] == 0 || !c.Permits(job) || gpus != nil && len(gpus) != len(nodes) {
		return false
	}
	needs := c.needsOf(job, len(nodes), shares)
	if needs == nil || !c.eligible(job, nodes) {
		return false
	}
	for i, n := range nodes {
		if c.Free.CPUs[n] < needs[i].CPUs || c.Free.Memory[n] < needs[i].Memory || !c.Suits(n, needs[i].Demand) {
			return false
		}
		if g := c.GPUs(n); gpus != nil && gpus[i] != abi.AnyGPU && (g == nil || !g.HasRoom(int(gpus[i])-g.First, needs[i].Demand)) {
			return false
		}
	}
	c.takeLimits(job)
	c.useStart(job)
	c.plan.AddShares(abi.Proposal{Kind: abi.Start, Job: job}, nodes, shares)
	for i, n := range nodes {
		device := abi.AnyGPU
		if gpus != nil {
			device = gpus[i]
			c.plan.SetGPU(uint32(len(c.plan.Nodes)-len(nodes)+i), device)
		}
		c.Free.CPUs[n] -= needs[i].CPUs
		c.Free.Memory[n] -= needs[i].Memory
		c.takeDemand(job, n, needs[i].Demand, device)
	}
	return true
}

// ReserveShares is Reserve with a share for each node. With nil shares it is Reserve.
func (c *Cycle) ReserveShares(job uint32, at int64, nodes []uint32, shares []abi.Share) {
	c.plan.AddShares(abi.Proposal{Kind: abi.Reserve, Reason: abi.BecauseResources, Job: job, At: at}, nodes, shares)
}

// eligible reports whether the nodes are distinct and in the job's set.
func (c *Cycle) eligible(job uint32, nodes []uint32) bool {
	set := c.Set(c.Jobs.Set[job])
	c.calls++
	for _, n := range nodes {
		if int(n) >= len(c.stamps) || c.stamps[n] == c.calls || set[n/64]>>(n%64)&1 == 0 {
			return false
		}
		c.stamps[n] = c.calls
	}
	return true
}
