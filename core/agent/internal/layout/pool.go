// Package layout places the steps of a job within its allocation: it chooses their nodes, assigns ranks, and counts
// the CPUs, memory and generic resources that they use. It starts nothing and has no clock.
package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

const gpu = "gpu"

// Node is a job's share of one node.
type Node struct {
	Name string
	core.Resources
	ThreadsPerCore uint32   // 0: 1
	Sockets        []uint32 // the socket of each CPU; none: all are on one
	Layout         core.CPULayout
	Requested      core.Gres // by an exclusive job, which also holds the rest

	ShardsOfGPUs core.Gres // requested shards, in place of which the job holds whole GPUs
}

// Pool is the resources of a job and what its steps use of them. It is not safe for concurrent use.
type Pool struct {
	nodes []*node
	index map[string]int
}

// slot is one CPU or GPU.
type slot struct {
	kind  string // of a GPU
	users int    // steps that run on it
	held  bool   // one of them shares it only with overlapping steps
}

type node struct {
	Node
	cpus, gpus []slot
	other      core.Gres // all but GPUs
	heldMemory uint64
	heldOther  core.Gres
	load       uint64 // CPUs that the tasks of its steps asked for
	lost       string // why no step can use it; empty: it is usable
	taken      bool   // by another part of the step that is being planned
}

// NewPool returns the idle resources of a job.
func NewPool(nodes []Node) *Pool {
	p := &Pool{index: make(map[string]int, len(nodes))}
	for i, share := range nodes {
		n := &node{Node: share, cpus: make([]slot, share.CPUs)}
		n.ThreadsPerCore = max(1, n.ThreadsPerCore)
		var gpus []core.GresItem
		gpus, n.other = splitGres(share.Gres.Plus(share.ShardsOfGPUs))
		for _, item := range gpus {
			n.gpus = append(n.gpus, slices.Repeat([]slot{{kind: item.Type}}, int(item.Count))...)
		}
		p.nodes, p.index[share.Name] = append(p.nodes, n), i
	}
	return p
}

// splitGres separates GPUs from other generic resources.
func splitGres(list core.Gres) (gpus []core.GresItem, other core.Gres) {
	for _, item := range list.Items() {
		if item.Name == gpu {
			gpus = append(gpus, item)
		} else {
			other = other.Plus(gresOf(item))
		}
	}
	return gpus, other
}

// ShardsOfGPUs returns the shards that an exclusive job requests on a node where it holds the GPUs whole.
func ShardsOfGPUs(spec *core.JobSpec, held core.Resources) core.Gres {
	if !spec.Exclusive || held.Gres.Count(core.GresShard) > 0 || held.Gres.Count(gpu) == 0 {
		return ""
	}
	return shardsOf(spec.Gres)
}

func shardsOf(list core.Gres) (shards core.Gres) {
	for _, item := range list.Items() {
		if item.Name == core.GresShard {
			shards = shards.Plus(gresOf(item))
		}
	}
	return shards
}

func gresOf(item core.GresItem) core.Gres {
	return core.Gres(fmt.Sprintf("%s:%d", strings.TrimSuffix(item.Name+":"+item.Type, ":"), item.Count))
}

// usable returns the positions of the slots of a kind (empty: any) that a step can use, the least used first. A step
// that has to respect others cannot use held slots.
func usable(slots []slot, kind string, respect bool) (positions []uint32) {
	for i, s := range slots {
		if (kind == "" || s.kind == kind) && !(respect && s.held) {
			positions = append(positions, uint32(i))
		}
	}
	slices.SortStableFunc(positions, func(a, b uint32) int { return cmp.Compare(slots[a].users, slots[b].users) })
	return positions
}

// usableCPUs is usable for CPUs in aligned groups of unit, such as the threads of a core.
func (n *node) usableCPUs(unit int, respect bool) (positions []uint32) {
	if unit == 1 {
		return usable(n.cpus, "", respect)
	}
	cores := make([]slot, len(n.cpus)/unit)
	for i, cpu := range n.cpus[:len(cores)*unit] {
		cores[i/unit].users += cpu.users
		cores[i/unit].held = cores[i/unit].held || cpu.held
	}
	for _, core := range usable(cores, "", respect) {
		for thread := range uint32(unit) {
			positions = append(positions, core*uint32(unit)+thread)
		}
	}
	return positions
}

// Part is what a step has of one node.
type Part struct {
	Node        string
	Demand      uint32 // the position of its demand among those of the step
	Ranks       []uint32
	CPUs, GPUs  []uint32 // ascending positions in the job's share
	GPUsPerTask uint32
	Shards      uint32 // of the one GPU in GPUs
	MemoryMiB   uint64 // the job's, unless OwnMemory
	OwnMemory   bool

	node    *node
	load    uint64
	other   core.Gres
	held    bool
	ownGPUs bool // they count as used by the step
}

// Release returns the resources of a step that Place has placed.
func Release(parts []Part) {
	for i := range parts {
		parts[i].book(-1)
	}
}

// book adds the part to its node's use (+1) or takes it away (-1).
func (part *Part) book(sign int) {
	n := part.node
	mark := func(slots []slot, positions []uint32) {
		for _, i := range positions {
			slots[i].users += sign
			if part.held {
				slots[i].held = sign > 0
			}
		}
	}
	mark(n.cpus, part.CPUs)
	if part.ownGPUs {
		mark(n.gpus, part.GPUs)
	}
	var memory uint64
	var other core.Gres
	if part.held {
		other = part.other
		if part.OwnMemory {
			memory = part.MemoryMiB
		}
	}
	if sign > 0 {
		n.load, n.heldMemory, n.heldOther = n.load+part.load, n.heldMemory+memory, n.heldOther.Plus(other)
	} else {
		n.load, n.heldMemory, n.heldOther = n.load-part.load, n.heldMemory-memory, n.heldOther.Minus(other)
	}
}
