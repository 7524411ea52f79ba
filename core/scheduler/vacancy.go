package scheduler

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/abi"
)

// vacancy tells which requests fit into the resources that are free or preemptible now.
// It searches the nodes once for each footprint, however many jobs have it.
type vacancy struct {
	numbers    map[footprint]uint32
	footprints []footprint
	buckets    map[[3]uint32]uint32

	// Valid for one picture.
	memory []int64 // by footprint: 1 + the most MiB per node that fit; -1: none; 0: not searched yet
	pools  map[cluster.Level]*pool
}

// footprint is a request without its memory and time limit, which take too many distinct values.
type footprint struct {
	set, nodes, cpus uint32
	demand
	level cluster.Level
}

// groups numbers the groups of similar requests that a request belongs to.
type groups struct {
	footprint uint32
	bucket    uint32 // same footprint, with memory and time limit within a factor of two
}

// pool is the resources available to the jobs of one preemption level.
type pool struct {
	free []core.Resources // by node row
	rows []uint32         // nodes with a free CPU, most free memory first
	mask nodeSet          // the same nodes
	sets map[uint32]poolSet
}

// poolSet is the part of a pool in one node set.
type poolSet struct {
	rows     []uint32
	mostCPUs uint32
}

func newVacancy() vacancy {
	return vacancy{numbers: map[footprint]uint32{}, buckets: map[[3]uint32]uint32{}, pools: map[cluster.Level]*pool{}}
}

func (v *vacancy) groupsOf(c *candidate, level cluster.Level) groups {
	f := footprint{c.set, c.nodes, c.need.CPUs, demand{c.need.Gres, c.alone}, level}
	n := numberOf(v.numbers, f)
	if int(n) == len(v.footprints) {
		v.footprints = append(v.footprints, f)
	}
	return groups{n, numberOf(v.buckets, [3]uint32{n, uint32(bits.Len64(c.need.MemoryMiB)), uint32(bits.Len32(c.limit))})}
}

// numberOf numbers keys in the order of their first appearance.
func numberOf[K comparable](numbers map[K]uint32, key K) uint32 {
	n, known := numbers[key]
	if !known {
		n = uint32(len(numbers))
		numbers[key] = n
	}
	return n
}

// reset drops the search results of the previous picture.
func (v *vacancy) reset() {
	v.memory = zeroed(v.memory, len(v.footprints))
	clear(v.pools)
}

// fits reports whether the job could start now if it were alone in the queue.
func (p *picture) fits(e *entry) bool {
	most := &p.vacancy.memory[e.footprint]
	if *most == 0 {
		*most = p.search(&p.vacancy.footprints[e.footprint])
	}
	return int64(e.memory) < *most
}

// search computes an element of vacancy.memory.
func (p *picture) search(f *footprint) int64 {
	from := p.poolOf(f.level)
	in := from.within(f.set, p.shapes.rows(f.set))
	if f.cpus > in.mostCPUs || int(f.nodes) > len(in.rows) {
		return -1
	}
	need, missing := core.Resources{CPUs: f.cpus, Gres: f.gres}, f.nodes
	for _, row := range in.rows {
		free := from.free[row]
		if !need.FitsIn(free) || f.whole && free.CPUs < p.Nodes.CPUs[row] {
			continue
		}
		if missing--; missing == 0 {
			return 1 + int64(mebibytes(free.MemoryMiB))
		}
	}
	return -1
}

func (p *picture) poolOf(level cluster.Level) *pool {
	if known := p.vacancy.pools[level]; known != nil {
		return known
	}
	made := &pool{free: p.free, mask: make(nodeSet, p.shapes.words), sets: map[uint32]poolSet{}}
	if p.gate.levelled || p.inputs.has(abi.InputPeers) {
		made.free = p.freeAfterPreemption(level)
	}
	for row := range made.free {
		if made.free[row].CPUs > 0 {
			made.rows = append(made.rows, uint32(row))
			made.mask[row/64] |= 1 << (row % 64)
		}
	}
	slices.SortFunc(made.rows, func(a, b uint32) int { return cmp.Compare(made.free[b].MemoryMiB, made.free[a].MemoryMiB) })
	p.vacancy.pools[level] = made
	return made
}

func (p *picture) freeAfterPreemption(by cluster.Level) []core.Resources {
	free := slices.Clone(p.free)
	for job := range p.outlook.running() {
		if !p.gate.rules.MakesWay(p.gate.levelOf(job.Spec), by) && p.victimGroup(job) == 0 {
			continue
		}
		for _, placement := range job.Placements {
			if row, known := p.rows[placement.Node]; known {
				free[row] = free[row].Plus(p.owners.holds(job, placement))
			}
		}
	}
	return free
}

func (p *pool) within(set uint32, nodes nodeSet) poolSet {
	in, known := p.sets[set]
	if known || !nodes.overlaps(p.mask) {
		return in
	}
	for _, row := range p.rows {
		if nodes.has(row) {
			in.rows, in.mostCPUs = append(in.rows, row), max(in.mostCPUs, p.free[row].CPUs)
		}
	}
	p.sets[set] = in
	return in
}
