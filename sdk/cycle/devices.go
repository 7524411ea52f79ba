package cycle

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// GPUs is the GPUs of a node that divides some into shards, as the plan so far leaves them. It is read only.
type GPUs struct {
	First int      // the row of the first in Devices
	Free  []uint32 // the free shards of each
	Uses  []GPUUse // by running and started jobs

	c    *Cycle
	node uint32
	kept bool // for a job that preempts
}

// GPUUse is a job's part of one GPU.
type GPUUse struct {
	GPU     int // index in GPUs.Free
	Shards  uint32
	End     int64 // by the job's time limit, in Unix milliseconds
	Running int   // the job's row; -1 if this plan starts it
}

func (c *Cycle) openGPUs() {
	if c.Devices.Len() == 0 {
		return
	}
	c.gpus = make([]GPUs, c.Nodes.Len())
	free := slices.Clone(c.Devices.Free)
	nodes, counts := c.Devices.Node, make([]uint32, len(c.gpus))
	for _, device := range c.DeviceUses.Device {
		counts[nodes[device]]++
	}
	uses := make([]GPUUse, len(c.DeviceUses.Device)) // one allocation for all nodes
	for first, end := 0, 0; first < len(nodes); first = end {
		n := nodes[first]
		for end < len(nodes) && nodes[end] == n {
			end++
		}
		c.gpus[n] = GPUs{First: first, Free: free[first:end], Uses: uses[:0:counts[n]], c: c, node: n}
		uses = uses[counts[n]:]
	}
	for i, row := range c.DeviceUses.Running {
		g := &c.gpus[c.Running.Node[row]]
		g.Uses = append(g.Uses, GPUUse{int(c.DeviceUses.Device[i]) - g.First, c.DeviceUses.Shards[i], c.Running.End[row], int(row)})
	}
}

// GPUs returns the GPUs of a node, or nil if it divides none into shards. Free.Gres then tells all about them.
func (c *Cycle) GPUs(node uint32) *GPUs {
	if c.gpus == nil || c.gpus[node].c == nil {
		return nil
	}
	return &c.gpus[node]
}

// Counts reports whether a kind of generic resource is these GPUs or their shards. Such amounts do not add up. g may be nil.
func (g *GPUs) Counts(kind int) bool {
	for i := 0; g != nil && i < len(g.Free); i++ {
		if whole, shard := g.kinds(i); g.includes(kind, whole) || g.includes(kind, shard) {
			return true
		}
	}
	return false
}

// Concerns reports whether a demand asks for any such kind. g may be nil.
func (g *GPUs) Concerns(demand uint32) bool {
	for kind := 0; g != nil && kind < g.c.Gres.Len(); kind++ {
		if g.asked(demand)[kind] > 0 && g.Counts(kind) {
			return true
		}
	}
	return false
}

func (g *GPUs) kinds(i int) (whole, shard uint32) {
	return g.c.Devices.Kind[g.First+i], g.c.Devices.ShardKind[g.First+i]
}

func (g *GPUs) includes(kind int, typed uint32) bool {
	return kind == int(typed) || kind == int(g.c.Gres.Of[typed])
}

func (g *GPUs) asked(demand uint32) []uint32 {
	kinds := g.c.Gres.Len()
	return g.c.Demands.Gres[int(demand)*kinds:][:kinds]
}

// Take subtracts a demand from free shards, such as a copy of Free, on the GPUs that the controller would choose.
// If they do not suffice it returns false, and free is undefined.
func (g *GPUs) Take(free []uint32, demand uint32) bool {
	asked, of, all := g.asked(demand), g.c.Gres.Of, g.c.Devices.Shards[g.First:]
	gpus := of[g.c.Devices.Kind[g.First]]
	best, shards := -1, uint32(0)
	for i, left := range free {
		whole, shard := g.kinds(i)
		if shard == whole || asked[of[shard]] == 0 {
			continue
		}
		shards = asked[of[shard]]
		better := best < 0 || left < all[i] && (free[best] == all[best] || left < free[best])
		if left >= shards && better && !g.asksOtherType(asked, shard) {
			best = i
		}
	}
	if shards > 0 {
		if best >= 0 {
			free[best] -= shards
		}
		return best >= 0 && asked[gpus] == 0
	}
	untyped := asked[gpus]
	for kind, count := range asked {
		if count > 0 && of[kind] == gpus && kind != int(gpus) {
			if untyped -= min(untyped, count); !g.takeWhole(free, kind, count) {
				return false
			}
		}
	}
	return g.takeWhole(free, int(gpus), untyped)
}

// HasRoom reports whether a demand has shards, and they fit on the GPU with this index in Free. g may be nil.
func (g *GPUs) HasRoom(gpu int, demand uint32) bool {
	if g == nil || gpu < 0 || gpu >= len(g.Free) || g.c.Whole(demand) {
		return false
	}
	whole, shard := g.kinds(gpu)
	shards := g.shardsOf(gpu, demand)
	return shard != whole && shards > 0 && shards <= g.Free[gpu] && !g.asksOtherType(g.asked(demand), shard)
}

func (g *GPUs) shardsOf(gpu int, demand uint32) uint32 {
	return g.asked(demand)[g.c.Gres.Of[g.c.Devices.ShardKind[g.First+gpu]]]
}

func (g *GPUs) asksOtherType(asked []uint32, own uint32) bool {
	for kind, count := range asked {
		if count > 0 && g.c.Gres.Of[kind] == g.c.Gres.Of[own] && !g.includes(kind, own) {
			return true
		}
	}
	return false
}

func (g *GPUs) takeWhole(free []uint32, kind int, count uint32) bool {
	for i := 0; i < len(free) && count > 0; i++ {
		if whole, _ := g.kinds(i); free[i] == g.c.Devices.Shards[g.First+i] && g.includes(kind, whole) {
			free[i], count = 0, count-1
		}
	}
	return count == 0
}

func (g *GPUs) fits(demand uint32) bool {
	var room [16]uint32
	return g.Take(append(room[:0], g.Free...), demand)
}

// start takes a demand that fits, from a row of Devices or abi.AnyGPU, and brings Free.Gres up to date.
func (g *GPUs) start(demand, limit, device uint32) {
	before, end := slices.Clone(g.Free), abi.Never
	if limit != abi.NoLimit {
		end = g.c.Now + int64(limit)*1000
	}
	if gpu := int(device) - g.First; device != abi.AnyGPU {
		g.Free[gpu] -= g.shardsOf(gpu, demand)
	} else {
		g.Take(g.Free, demand)
	}
	free := g.clearCounts()
	for i, left := range g.Free {
		if left < before[i] {
			g.Uses = append(g.Uses, GPUUse{i, before[i] - left, end, -1})
		}
		whole, shard := g.kinds(i)
		for kind := range free {
			if g.includes(kind, whole) {
				free[kind] += left / g.c.Devices.Shards[g.First+i]
			} else if g.includes(kind, shard) {
				free[kind] = max(free[kind], left)
			}
		}
	}
}

// clearCounts takes the GPUs and their shards out of Free.Gres, and returns the node's part of that.
func (g *GPUs) clearCounts() []uint32 {
	free := g.c.Free.Gres[int(g.node)*g.c.Gres.Len():][:g.c.Gres.Len()]
	for kind := range free {
		if g.Counts(kind) {
			free[kind] = 0
		}
	}
	return free
}

// FitsWithout reports whether a demand fits once the jobs that are leaving, and those of some running rows, are preempted.
// A suspended job keeps its GPUs.
func (g *GPUs) FitsWithout(demand uint32, rows []uint32) bool {
	c, free := g.c, slices.Clone(g.Free)
	for _, use := range g.Uses {
		row := uint32(use.Running)
		if use.Running >= 0 && (c.Running.Ending[row] != 0 ||
			(c.Leaving(row) || slices.Contains(rows, row)) && c.Levels.Preempt[c.Running.Level[row]] != abi.PreemptSuspend) {
			free[use.GPU] += use.Shards
		}
	}
	return !g.kept && g.Take(free, demand)
}
