package abi

// Share is a job's part on one node.
type Share struct {
	Tasks uint32
	Gres  uint32 // of Split.Gres
}

// Split describes a request that may be divided unevenly among the nodes of its set.
type Split struct {
	MinNodes, MaxNodes uint32

	// Every node gets at least one task, so more nodes than Tasks get one each. With --ntasks-per-gpu, a task stands
	// for all tasks of one GPU.
	Tasks    uint32
	MaxTasks uint32 // on one node

	// Gres is the count of a generic resource that is requested for the whole job, or 0. Every node gets at least one.
	Gres uint32

	Cost ShareCost
}

// ShareCost gives the resources of a share. A share's units are its Gres, or its Tasks if the job has no Split.Gres.
type ShareCost struct {
	// A share uses the largest of MinCPUs, TaskCPUs for each task, and UnitCPUs for each unit.
	MinCPUs, TaskCPUs, UnitCPUs uint32

	// A job on whole cores holds CoreCPUs for every CoreUse that it uses, rounded up. Both are 0 for other jobs.
	CoreUse, CoreCPUs uint32

	// MiB: the sum of an amount for the node, for each used CPU and for each unit. Used CPUs are rounded up to a
	// multiple of CoreUse.
	Memory, MemoryPerCPU, UnitMemory uint32

	// Rows of Demands: the sum of one for the node and one for each unit.
	Demand, UnitDemand uint32
}

// Units returns how many times a share needs the Unit amounts of a ShareCost.
func (s Share) Units() uint32 {
	if s.Gres > 0 {
		return s.Gres
	}
	return s.Tasks
}

// Of returns the CPUs and the MiB of memory that a share holds.
func (c *ShareCost) Of(share Share) (cpus, memory uint32) {
	const most = 1<<32 - 1
	units := uint64(share.Units())
	used := min(max(uint64(c.MinCPUs), uint64(share.Tasks)*uint64(c.TaskCPUs), units*uint64(c.UnitCPUs)), most)
	held := used
	if c.CoreUse > 0 {
		cores := (used + uint64(c.CoreUse) - 1) / uint64(c.CoreUse)
		used, held = min(cores*uint64(c.CoreUse), most), cores*uint64(c.CoreCPUs)
	}
	mib := uint64(c.Memory) + min(used*uint64(c.MemoryPerCPU), most) + min(units*uint64(c.UnitMemory), most)
	return uint32(min(held, most)), uint32(min(mib, most))
}

// Allows reports whether shares, one for each node, are exactly the request.
func (s *Split) Allows(shares []Share) bool {
	var tasks, gres uint64
	for _, share := range shares {
		if share.Tasks == 0 || share.Tasks > s.MaxTasks || share.Gres == 0 && s.Gres > 0 {
			return false
		}
		tasks, gres = tasks+uint64(share.Tasks), gres+uint64(share.Gres)
	}
	nodes := uint64(len(shares))
	return nodes > 0 && nodes >= uint64(s.MinNodes) && nodes <= uint64(s.MaxNodes) &&
		tasks == max(uint64(s.Tasks), nodes) && gres == uint64(s.Gres)
}

// SplitColumns has a row for each Split, with its fields as columns.
type SplitColumns struct {
	MinNodes     []uint32
	MaxNodes     []uint32
	Tasks        []uint32
	MaxTasks     []uint32
	Gres         []uint32
	MinCPUs      []uint32
	TaskCPUs     []uint32
	UnitCPUs     []uint32
	CoreUse      []uint32
	CoreCPUs     []uint32
	Memory       []uint32
	MemoryPerCPU []uint32
	UnitMemory   []uint32
	Demand       []uint32
	UnitDemand   []uint32
}

// Len returns the number of rows.
func (c *SplitColumns) Len() int { return len(c.Tasks) }

// Add appends a row, and returns the value of JobColumns.Split that refers to it.
func (c *SplitColumns) Add(s Split) uint32 {
	k := &s.Cost
	c.MinNodes, c.MaxNodes = append(c.MinNodes, s.MinNodes), append(c.MaxNodes, s.MaxNodes)
	c.Tasks, c.MaxTasks, c.Gres = append(c.Tasks, s.Tasks), append(c.MaxTasks, s.MaxTasks), append(c.Gres, s.Gres)
	c.MinCPUs, c.TaskCPUs = append(c.MinCPUs, k.MinCPUs), append(c.TaskCPUs, k.TaskCPUs)
	c.UnitCPUs, c.CoreUse = append(c.UnitCPUs, k.UnitCPUs), append(c.CoreUse, k.CoreUse)
	c.CoreCPUs, c.Memory = append(c.CoreCPUs, k.CoreCPUs), append(c.Memory, k.Memory)
	c.MemoryPerCPU, c.UnitMemory = append(c.MemoryPerCPU, k.MemoryPerCPU), append(c.UnitMemory, k.UnitMemory)
	c.Demand, c.UnitDemand = append(c.Demand, k.Demand), append(c.UnitDemand, k.UnitDemand)
	return uint32(c.Len())
}

// Splittable reports whether a pending job accepts unequal shares. Without InputShares, none does.
func (p *Picture) Splittable(job uint32) bool { return valueAt(p.Jobs.Split, job) != 0 }

// SplitOf returns how a Splittable job may be divided.
func (p *Picture) SplitOf(job uint32) Split {
	c, i := &p.Splits, p.Jobs.Split[job]-1
	return Split{c.MinNodes[i], c.MaxNodes[i], c.Tasks[i], c.MaxTasks[i], c.Gres[i], ShareCost{
		c.MinCPUs[i], c.TaskCPUs[i], c.UnitCPUs[i], c.CoreUse[i], c.CoreCPUs[i],
		c.Memory[i], c.MemoryPerCPU[i], c.UnitMemory[i], c.Demand[i], c.UnitDemand[i],
	}}
}

// Shares returns the shares of backfill reservation i, in the order of its nodes, or nil if they are equal.
func (c *PromiseColumns) Shares(i int) (shares []Share) {
	end := int(c.End[i])
	for at := end - len(c.Nodes(i)); at < end && at < len(c.Tasks) && c.Tasks[at] > 0; at++ {
		shares = append(shares, Share{c.Tasks[at], c.Gres[at]})
	}
	return shares
}

// SharesOf returns the shares of a proposal, in the order of its nodes, or nil if they are equal.
func (p *Plan) SharesOf(proposal Proposal) []Share {
	end := uint64(proposal.FirstNode) + uint64(proposal.NodeCount)
	if proposal.NodeCount == 0 || end > uint64(len(p.Shares)) || p.Shares[proposal.FirstNode].Tasks == 0 {
		return nil
	}
	return p.Shares[proposal.FirstNode:end]
}

// AddShares is Add with a share for each node. Without shares, they are equal.
func (p *Plan) AddShares(proposal Proposal, nodes []uint32, shares []Share) {
	if len(shares) > 0 {
		p.Shares = append(append(p.Shares, make([]Share, len(p.Nodes)-len(p.Shares))...), shares...)
	}
	p.Add(proposal, nodes...)
}
