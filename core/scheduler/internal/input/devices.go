package input

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// deviceTable writes the GPUs of the nodes that divide some into shards. It parses each distinct value once.
type deviceTable struct {
	layouts map[core.Resources][]device // by a node's generic resources and the shards in use
	uses    map[core.Resources][]deviceUse
	rows    []device // as in the columns
	first   []int    // by node, and one more; nil: no node has shards

	// The last cycle's answers by row, which spare most lookups in the maps.
	byNode    []cached[device]
	byRunning []cached[deviceUse]
}

type cached[T any] struct {
	of   *core.Resources // part of a record, which never changes
	list []T
}

// device is one GPU.
type device struct {
	kind, shardKind, shards uint32
	number                  int // core.ShardItem.Device if it is shared
	gpuType                 string
}

// SharedGPU returns the GPU of a row of Picture.Devices. Its Device is 0 unless jobs share it.
func (b *Builder) SharedGPU(row uint32) core.SharedGPU {
	return core.SharedGPU{Type: b.devices.rows[row].gpuType, Device: uint16(b.devices.rows[row].number)}
}

// deviceUse is a placement's shards of one GPU or, with number 0, one whole GPU.
type deviceUse struct {
	kind           uint32
	number         int
	shards, perGPU uint32
}

// maxParsed bounds the caches.
const maxParsed = 1 << 14

// begin lists all GPUs as idle. rebuilt says that the nodes' capacities or the kinds may have changed.
func (t *deviceTable) begin(p *abi.Picture, nodes []*core.Node, gres *gresTable, rebuilt bool) {
	if rebuilt && !slices.ContainsFunc(nodes, func(n *core.Node) bool { return n.Capacity.Shards != "" }) {
		*t, p.Devices, p.DeviceUses = deviceTable{}, abi.DeviceColumns{}, abi.DeviceUseColumns{}
	} else if rebuilt || len(t.layouts)+len(t.uses) > maxParsed {
		*t = deviceTable{layouts: map[core.Resources][]device{}, uses: map[core.Resources][]deviceUse{}, first: make([]int, len(nodes)+1)}
		t.byNode = make([]cached[device], len(nodes))
	}
	if t.first == nil {
		return
	}
	c, u := &p.Devices, &p.DeviceUses
	c.Node, c.Kind, c.ShardKind, c.Shards, t.rows = c.Node[:0], c.Kind[:0], c.ShardKind[:0], c.Shards[:0], t.rows[:0]
	u.Running, u.Device, u.Shards = u.Running[:0], u.Device[:0], u.Shards[:0]
	for row, node := range nodes {
		if t.byNode[row].of != &node.Allocated {
			t.byNode[row] = cached[device]{&node.Allocated, t.layout(node, gres)}
		}
		for _, d := range t.byNode[row].list {
			c.Node, c.Kind, t.rows = append(c.Node, uint32(row)), append(c.Kind, d.kind), append(t.rows, d)
			c.ShardKind, c.Shards = append(c.ShardKind, d.shardKind), append(c.Shards, d.shards)
		}
		t.first[row+1] = len(t.rows)
	}
	c.Free = append(c.Free[:0], c.Shards...)
}

// layout returns a node's GPUs by type, the shared ones first.
func (t *deviceTable) layout(node *core.Node, gres *gresTable) []device {
	key := core.Resources{Gres: node.Capacity.Gres, Shards: node.Allocated.Shards}
	if node.Capacity.Shards == "" {
		return nil
	} else if known := t.layouts[key]; known != nil {
		return known
	}
	var list []device
	for _, gpus := range node.Capacity.Gres.Items() {
		if gpus.Name != core.GresGPU {
			continue
		}
		kind, _ := gres.find(core.GresGPU, gpus.Type)
		idle, numbers := device{kind: uint32(kind), shardKind: uint32(kind), shards: 1, gpuType: gpus.Type}, []int(nil)
		for _, item := range node.Capacity.Plus(node.Allocated).Shards.Items() {
			if shardKind, _ := gres.find(core.GresShard, item.Type); item.Type == gpus.Type && item.Device == 0 {
				idle.shardKind, idle.shards = uint32(shardKind), uint32(item.PerGPU)
			} else if item.Type == gpus.Type {
				numbers = append(numbers, item.Device)
			}
		}
		for i := range int(gpus.Count) {
			list = append(list, idle)
			if i < len(numbers) {
				list[len(list)-1].number = numbers[i]
			}
		}
	}
	t.layouts[key] = list
	return list
}

// add notes what the last row of the running jobs holds.
func (t *deviceTable) add(p *abi.Picture, node uint32, held *core.Resources, gres *gresTable) {
	if t.first == nil || held.Gres == "" {
		return
	}
	c, u := &p.Devices, &p.DeviceUses
	for len(t.byRunning) < p.Running.Len() {
		t.byRunning = append(t.byRunning, cached[deviceUse]{})
	}
	last := &t.byRunning[p.Running.Len()-1]
	if last.of != held {
		*last = cached[deviceUse]{held, t.usesOf(core.Resources{Gres: held.Gres, Shards: held.Shards}, gres)}
	}
	for _, use := range last.list {
		for row := t.first[node]; row < t.first[node+1]; row++ {
			if d := t.rows[row]; d.kind != use.kind || d.number != use.number || c.Free[row] == 0 {
				continue
			}
			shards := c.Free[row]
			if use.perGPU == c.Shards[row] { // otherwise it is whole, or was divided differently and takes no more jobs
				shards = min(shards, use.shards)
			}
			c.Free[row] -= shards
			u.Running, u.Device, u.Shards = append(u.Running, uint32(p.Running.Len()-1)), append(u.Device, uint32(row)), append(u.Shards, shards)
			break
		}
	}
}

func (t *deviceTable) usesOf(held core.Resources, gres *gresTable) []deviceUse {
	list, known := t.uses[held]
	if known {
		return list
	}
	for _, item := range held.Gres.Items() {
		if kind, found := gres.find(item.Name, item.Type); found && item.Name == core.GresGPU {
			list = append(list, slices.Repeat([]deviceUse{{kind: uint32(kind)}}, int(item.Count))...)
		}
	}
	for _, item := range held.Shards.Items() {
		if kind, found := gres.find(core.GresGPU, item.Type); found {
			list = append(list, deviceUse{uint32(kind), item.Device, uint32(item.Count), uint32(item.PerGPU)})
		}
	}
	t.uses[held] = list
	return list
}
