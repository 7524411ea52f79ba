package synthetic

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// named returns the sum of the items of one resource.
func named(list []item, name string) (sum item) {
	for _, i := range list {
		if i.name == name {
			sum = item{name, i.kind, sum.count + i.count}
		}
	}
	return sum
}

// divided gives a node's shards the type of its GPUs.
func divided(offer []item) []item {
	for i := range offer {
		if offer[i].kind == "shard" {
			offer[i].kind += strings.TrimPrefix(named(offer, "gpu").kind, "gpu")
		}
	}
	return offer
}

// addDevices lists the GPUs of the nodes that have shards, and corrects their free counts. Running jobs get their GPUs in
// the order of Run, as the controller would choose them.
func (c *Cluster) addDevices(p *abi.Picture, kinds []string) {
	d, rowsOn := &p.Devices, make([][]int, p.Nodes.Len())
	for row, n := range p.Running.Node {
		rowsOn[n] = append(rowsOn[n], row)
	}
	for n, rows := range rowsOn {
		gpus, shards := named(c.offers[n], "gpu"), named(c.offers[n], "shard")
		if gpus.count == 0 || shards.count == 0 {
			continue
		}
		if shards.count%gpus.count != 0 {
			panic(fmt.Sprintf("node %d has %d shards, which is not a multiple of its %d GPUs", n, shards.count, gpus.count))
		}
		first, each := d.Len(), shards.count/gpus.count
		kind, shardKind := uint32(slices.Index(kinds, gpus.kind)), uint32(slices.Index(kinds, shards.kind))
		for range gpus.count {
			d.Node, d.Kind, d.ShardKind = append(d.Node, uint32(n)), append(d.Kind, kind), append(d.ShardKind, shardKind)
			d.Shards, d.Free = append(d.Shards, each), append(d.Free, each)
		}
		for _, row := range rows {
			held := items(c.running[row].Gres)
			for range named(held, "gpu").count {
				useDevice(p, first, row, each)
			}
			if count := named(held, "shard").count; count > 0 {
				useDevice(p, first, row, count)
			}
		}
		free, idle, most := p.Gres.Free[n*len(kinds):], uint32(0), slices.Max(d.Free[first:])
		for _, left := range d.Free[first:] {
			idle += left / each
		}
		free[kind], free[p.Gres.Of[kind]], free[shardKind], free[p.Gres.Of[shardKind]] = idle, idle, most, most
	}
}

// useDevice gives a running row shards of the fullest GPU that has enough, from the device first on.
func useDevice(p *abi.Picture, first, row int, shards uint32) {
	free, u, best := p.Devices.Free, &p.DeviceUses, -1
	for i := first; i < len(free); i++ {
		if free[i] >= shards && (best < 0 || free[i] < free[best]) {
			best = i
		}
	}
	if best < 0 {
		panic(fmt.Sprintf("job %d does not fit on the GPUs of node %d beside its running jobs", p.Running.Job[row], p.Running.Node[row]))
	}
	free[best] -= shards
	u.Running, u.Device, u.Shards = append(u.Running, uint32(row)), append(u.Device, uint32(best)), append(u.Shards, shards)
}
