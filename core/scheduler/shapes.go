package scheduler

import (
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// shapes finds the set of nodes that a job may run on: those of its region that take jobs
// and whose capacity holds the job's share. Jobs that ask for different amounts share a set when
// the same sizes of node are enough for them, so that a cluster of a few kinds of
// machine has a few sets, however many jobs there are.
type shapes struct {
	nodes  []*core.Node
	where  *regions
	words  int
	cpus   []uint32 // the distinct capacities of nodes that take jobs, ascending
	memory []uint64
	known  map[step]uint32 // -> set
	sets   []uint64        // one after another
	sizes  []uint32        // nodes in each set
	least  []uint32        // CPUs of the smallest of them; 0: not looked up

	last    request // the last answer: neighbours in the queue are often alike
	lastSet uint32
	cached  bool
}

// request is what a job asks for on each node, and in which region.
type request struct {
	need   core.Resources
	region uint32
}

// step is where a request stands among the capacities: how many distinct ones are too
// small for it.
type step struct {
	region       uint32
	cpus, memory int
	gres         core.Gres
}

// reset forgets all sets and learns the capacities of the nodes.
func (s *shapes) reset(nodes []*core.Node, where *regions) {
	s.nodes, s.where, s.words = nodes, where, (len(nodes)+63)/64
	s.cpus, s.memory = s.cpus[:0], s.memory[:0]
	s.sets, s.sizes, s.least, s.cached = s.sets[:0], s.sizes[:0], s.least[:0], false
	if s.known == nil {
		s.known = map[step]uint32{}
	}
	clear(s.known)
	for _, node := range nodes {
		if node.Schedulable() {
			s.cpus = append(s.cpus, node.Capacity.CPUs)
			s.memory = append(s.memory, node.Capacity.MemoryMiB)
		}
	}
	slices.Sort(s.cpus)
	slices.Sort(s.memory)
	s.cpus, s.memory = slices.Compact(s.cpus), slices.Compact(s.memory)
}

// setOf returns the set for a request and how many nodes it has.
func (s *shapes) setOf(asked request) (set, size uint32) {
	if !s.cached || asked != s.last {
		s.last, s.lastSet, s.cached = asked, s.find(asked), true
	}
	return s.lastSet, s.sizes[s.lastSet]
}

func (s *shapes) find(asked request) uint32 {
	at := step{region: asked.region, gres: asked.need.Gres}
	at.cpus, _ = slices.BinarySearch(s.cpus, asked.need.CPUs)
	at.memory, _ = slices.BinarySearch(s.memory, asked.need.MemoryMiB)
	set, known := s.known[at]
	if !known {
		set = s.add(asked)
		s.known[at] = set
	}
	return set
}

func (s *shapes) add(asked request) uint32 {
	start := len(s.sets)
	s.sets = slices.Grow(s.sets, s.words)[:start+s.words]
	bits := s.sets[start:]
	clear(bits)
	size := uint32(0)
	for row, node := range s.nodes {
		if node.Schedulable() && s.where.has(asked.region, row) && asked.need.FitsIn(node.Capacity) {
			bits[row/64] |= 1 << (row % 64)
			size++
		}
	}
	s.sizes = append(s.sizes, size)
	return uint32(len(s.sizes) - 1)
}

// addRows makes a set of these rows.
func (s *shapes) addRows(rows []int) uint32 {
	start := len(s.sets)
	s.sets = slices.Grow(s.sets, s.words)[:start+s.words]
	bits := s.sets[start:]
	clear(bits)
	for _, row := range rows {
		bits[row/64] |= 1 << (row % 64)
	}
	s.sizes = append(s.sizes, uint32(len(rows)))
	return uint32(len(s.sizes) - 1)
}

// leastCPUs returns what the smallest node of a set has.
func (s *shapes) leastCPUs(set uint32) uint32 {
	for int(set) >= len(s.least) {
		s.least = append(s.least, 0)
	}
	if s.least[set] == 0 && s.sizes[set] > 0 {
		least := uint32(math.MaxUint32)
		for row, node := range s.nodes {
			if s.has(set, uint32(row)) {
				least = min(least, node.Capacity.CPUs)
			}
		}
		s.least[set] = least
	}
	return s.least[set]
}

// rows returns a set as abi.Picture has it.
func (s *shapes) rows(set uint32) nodeSet { return s.sets[int(set)*s.words : (int(set)+1)*s.words] }

// has reports whether the node of a row is in a set.
func (s *shapes) has(set, row uint32) bool {
	return s.sets[int(set)*s.words+int(row/64)]&(1<<(row%64)) != 0
}
