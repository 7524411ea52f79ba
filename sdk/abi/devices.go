package abi

// DeviceColumns has a row for each GPU of the nodes that divide GPUs into shards, sorted by node and kind. A GPU is idle,
// held whole by one job, or shared. Since ABI 1.4.
//
// On these nodes GresColumns.Free has the idle GPUs, and the most shards that one job can get. A job's shards go to the
// shared GPU with the fewest free ones that suffice, or else to the first idle GPU.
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
