package abi

import "slices"

// DeviceColumns has a row for each GPU of the nodes that divide GPUs into shards, sorted by node and kind. A GPU is idle,
// held whole by one job, or shared. Since ABI 1.4.
//
// On these nodes GresColumns.Free has the idle GPUs, and the most shards that one job can get. Unless Plan.GPUs says
// otherwise, a job's shards go to the shared GPU with the fewest free ones that suffice, or else to the first idle GPU.
type DeviceColumns struct {
	Node      []uint32
	Kind      []uint32 // the row of GresColumns that counts it whole
	ShardKind []uint32 // the row that counts its shards; Kind if it has none
	Shards    []uint32 // how many it has; 1 if it has none
	Free      []uint32 // of them; 0 if it is held whole
}

// Len returns the number of GPUs.
func (c *DeviceColumns) Len() int { return len(c.Node) }

// DeviceUseColumns has a row for each of those GPUs that a running job uses.
type DeviceUseColumns struct {
	Running []uint32 // row of RunningColumns
	Device  []uint32 // row of DeviceColumns, on the same node
	Shards  []uint32 // all of them if the job holds the GPU whole
}

// AnyGPU in Plan.GPUs leaves the choice to the controller.
const AnyGPU = ^uint32(0)

// GPUsOf returns the GPUs of a proposal, in the order of its nodes, or nil if it chooses none.
func (p *Plan) GPUsOf(proposal Proposal) []uint32 {
	first, end := uint64(proposal.FirstNode), uint64(proposal.FirstNode)+uint64(proposal.NodeCount)
	if end > uint64(len(p.GPUs)) || !slices.ContainsFunc(p.GPUs[first:end], func(row uint32) bool { return row != AnyGPU }) {
		return nil
	}
	return p.GPUs[first:end]
}

// SetGPU chooses a row of Devices for an element of Nodes. It fills GPUs up to the length of Nodes.
func (p *Plan) SetGPU(element, device uint32) {
	for len(p.GPUs) < len(p.Nodes) {
		p.GPUs = append(p.GPUs, AnyGPU)
	}
	p.GPUs[element] = device
}

// checkDevices requires that the columns of each table are equally long.
func (p *Picture) checkDevices() error {
	d, use, kinds := &p.Devices, &p.DeviceUses, uint32(p.Gres.Len())
	for i, node := range d.Node {
		if node >= uint32(p.Nodes.Len()) || node < d.Node[max(i-1, 0)] || max(d.Kind[i], d.ShardKind[i]) >= kinds ||
			d.Shards[i] == 0 || d.Free[i] > d.Shards[i] {
			return malformed("scheduling input: device # is invalid or out of order", i)
		}
	}
	for i, row := range use.Running {
		if row >= uint32(p.Running.Len()) || use.Device[i] >= uint32(d.Len()) || d.Node[use.Device[i]] != p.Running.Node[row] {
			return malformed("scheduling input: device use # is out of bounds", i)
		}
	}
	return nil
}
