package match

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// Sets numbers the node sets of requests: the nodes of a region that accept jobs and are large enough. Requests share a
// set if the same node sizes are enough for them, so a cluster with few kinds of node has few sets.
type Sets struct {
	nodes   *inventory.Table
	regions *regions
	cpus    []uint32 // the distinct capacities of nodes that accept jobs, ascending
	memory  []uint64
	numbers map[sizeClass]uint32
	words   int      // of one set
	bits    []uint64 // all sets, consecutively
	all     []setInfo
}

type setInfo struct {
	size  uint32
	least *core.Resources // nil until needed
}

// request is a job's need on each node of a region.
type request struct {
	need   core.Resources
	region uint32
}

// sizeClass is a request with each amount replaced by the number of distinct capacities below it.
type sizeClass struct {
	region       uint32
	cpus, memory int
	gres         core.Gres
}

func (s *Sets) reset(nodes *inventory.Table, regions *regions) {
	*s = Sets{
		nodes: nodes, regions: regions, cpus: s.cpus[:0], memory: s.memory[:0], numbers: map[sizeClass]uint32{},
		words: len(nodes.NewSet()), bits: s.bits[:0], all: s.all[:0],
	}
	for _, node := range nodes.List {
		if node.Schedulable() {
			s.cpus, s.memory = append(s.cpus, node.Capacity.CPUs), append(s.memory, node.Capacity.MemoryMiB)
		}
	}
	slices.Sort(s.cpus)
	slices.Sort(s.memory)
	s.cpus, s.memory = slices.Compact(s.cpus), slices.Compact(s.memory)
}

// Len returns the number of sets.
func (s *Sets) Len() int { return len(s.all) }

// Nodes returns a set. The caller must not change it.
func (s *Sets) Nodes(set uint32) inventory.Set {
	return s.bits[int(set)*s.words : (int(set)+1)*s.words]
}

// AddRows returns the number of a new set with these rows.
func (s *Sets) AddRows(rows []int) uint32 {
	set, nodes := s.addEmpty()
	for _, row := range rows {
		nodes.Insert(row)
	}
	s.all[set].size = uint32(len(rows))
	return set
}

// MinCPUs returns the CPUs of the smallest node in a set.
func (s *Sets) MinCPUs(set uint32) uint32 { return s.Least(set).CPUs }

// Least returns the fewest CPUs and the least memory of any node in a set, and the generic resources of the node with
// the fewest GPUs.
func (s *Sets) Least(set uint32) core.Resources {
	info := &s.all[set]
	if info.size == 0 {
		return core.Resources{}
	}
	if info.least != nil {
		return *info.least
	}
	for row := range s.Nodes(set).All() {
		has := s.nodes.List[row].Capacity
		if info.least == nil {
			info.least = new(has)
		}
		least := info.least
		least.CPUs, least.MemoryMiB = min(least.CPUs, has.CPUs), min(least.MemoryMiB, has.MemoryMiB)
		if has.Gres != least.Gres && has.Gres.Count(core.GresGPU) < least.Gres.Count(core.GresGPU) {
			least.Gres, least.Shards = has.Gres, has.Shards
		}
	}
	return *info.least
}

func (s *Sets) find(r request) (set, size uint32) {
	class := sizeClass{region: r.region, gres: r.need.Gres}
	class.cpus, _ = slices.BinarySearch(s.cpus, r.need.CPUs)
	class.memory, _ = slices.BinarySearch(s.memory, r.need.MemoryMiB)
	ground := s.regions.all[r.region].ground
	if ground.Partial() { // reserved parts have other sizes than nodes
		class.cpus = int(r.need.CPUs)
	}
	set, known := s.numbers[class]
	if !known {
		var nodes inventory.Set
		set, nodes = s.addEmpty()
		s.numbers[class] = set
		for row := range s.regions.all[r.region].nodes.All() {
			if node := s.nodes.List[row]; node.Schedulable() && r.need.FitsIn(node.Capacity) && s.regions.leaves(ground, node, r.need) {
				nodes.Insert(row)
				s.all[set].size++
			}
		}
	}
	return set, s.all[set].size
}

func (s *Sets) addEmpty() (uint32, inventory.Set) {
	s.bits, s.all = append(s.bits, make([]uint64, s.words)...), append(s.all, setInfo{})
	set := uint32(len(s.all) - 1)
	return set, s.Nodes(set)
}
