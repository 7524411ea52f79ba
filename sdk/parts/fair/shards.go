package fair

import (
	"slices"
	"strings"
)

// shards counts the parts of shared GPUs as fractions of wholeGPU.
type shards struct {
	kind  int                   // the row in Gres
	held  []int64               // by running row, with its whole GPUs
	sizes map[uint32][]division // by node set
}

// division is one way in which GPUs are divided.
type division struct{ kind, perGPU uint32 }

func (t *tree) countShards() {
	c := t.c
	typ, isGPU := strings.CutPrefix(t.gres, "gpu")
	kind := slices.IndexFunc(c.Gres.Kind, func(name uint32) bool { return c.String(name) == "shard"+typ })
	if !isGPU || kind < 0 || c.Devices.Len() == 0 {
		return
	}
	t.shards = &shards{kind, make([]int64, c.Running.Len()), map[uint32][]division{}}
	for i, device := range c.DeviceUses.Device {
		if own := c.Devices.Kind[device]; int(own) == t.gpu || int(c.Gres.Of[own]) == t.gpu {
			t.shards.held[c.DeviceUses.Running[i]] += wholeGPU * int64(c.DeviceUses.Shards[i]) / int64(c.Devices.Shards[device])
		}
	}
}

// requestedShards returns the largest part of a GPU that a pending job's shards can be, so that no start exceeds a maximum.
func (t *tree) requestedShards(job uint32) (part int64) {
	if t.shards == nil {
		return 0
	}
	c := t.c
	asked := c.Demands.Gres[int(c.Jobs.Demand[job])*c.Gres.Len():]
	count := asked[t.shards.kind]
	if count == 0 {
		return 0
	}
	sizes := t.divisions(c.Jobs.Set[job])
	named := func(d division) bool { return c.Gres.Of[d.kind] != d.kind && asked[d.kind] > 0 }
	typed := slices.ContainsFunc(sizes, named)
	for _, d := range sizes {
		if d.perGPU >= count && named(d) == typed {
			part = max(part, wholeGPU*int64(count)/int64(d.perGPU))
		}
	}
	return part
}

func (t *tree) divisions(set uint32) []division {
	list, known := t.shards.sizes[set]
	if known {
		return list
	}
	nodes, d := t.c.Set(set), &t.c.Devices
	for i, n := range d.Node {
		own := division{d.ShardKind[i], d.Shards[i]}
		if nodes[n/64]>>(n%64)&1 != 0 && own.kind != d.Kind[i] && !slices.Contains(list, own) {
			list = append(list, own)
		}
	}
	t.shards.sizes[set] = list
	return list
}
