// Package match finds the nodes that can hold a request, by partition, constraints, reservations and size, and explains
// why too few can. It knows nothing of limits or of the queue. Package eligible calls it.
//
// Results are cached until Reset, because a long queue has few distinct requests.
package match

import (
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// Shape is one way to run a request.
type Shape struct {
	Need   core.Resources // on each node
	Nodes  uint32         // how many
	Region uint32
	Set    uint32 // the nodes to choose from, a number in Matcher.Sets
	Size   uint32 // of the set

	Split  *Split // nil: it takes only even shares
	Uneven bool   // the set may be too small for even shares

	overCPULimit bool // only the partition's limit on CPUs per node makes it impossible
}

// Possible reports whether the set has enough nodes.
func (s Shape) Possible() bool { return s.Size >= s.Nodes }

// Matcher turns requests into shapes. Call Reset before its first use.
type Matcher struct {
	Sets Sets

	nodes   *inventory.Table
	regions regions
	reasons reasons
	threads threadCounts
	splits  map[splitKey]*Split
	choices map[query]choice // valid for one cycle

	memoryPerCPU map[uint32][2]uint64 // by region
}

// Reset drops all regions and sets. It is required after the table was rebuilt.
func (m *Matcher) Reset(nodes *inventory.Table, rules *cluster.Rules) {
	m.nodes, m.threads, m.choices = nodes, threadCounts{most: map[uint32]uint32{}}, map[query]choice{}
	m.splits, m.memoryPerCPU = map[splitKey]*Split{}, map[uint32][2]uint64{}
	m.regions.reset(nodes, rules)
	m.Sets.reset(nodes, &m.regions)
	m.reasons = newReasons(nodes, &m.regions)
}

// NextCycle drops the results that depend on running jobs.
func (m *Matcher) NextCycle() { clear(m.choices) }

// CacheSize returns the number of cached results.
func (m *Matcher) CacheSize() int {
	return m.Sets.Len() + len(m.regions.all) + len(m.reasons.known) + len(m.splits)
}

// Region returns the number of the region in which a job may run.
func (m *Matcher) Region(partition *cluster.Partition, ground cluster.Ground, job *core.JobSpec) uint32 {
	return m.regions.find(region{partition, ground, constraintKeyOf(job)})
}

// Ground returns the reservations that bear on a region.
func (m *Matcher) Ground(region uint32) cluster.Ground { return m.regions.all[region].ground }

// Tier returns the tier of a region's partition.
func (m *Matcher) Tier(region uint32) uint32 { return m.regions.all[region].partition.Tier }

// NeedsIdleNodes reports whether a policy can start a job only on nodes that run nothing.
func NeedsIdleNodes(spec *core.JobSpec) bool { return spec.StartsAlone() || spec.On().ExclusiveUser }

// MaxNodes returns the largest node count to consider for a request.
func (m *Matcher) MaxNodes(spec *core.JobSpec) uint32 {
	return max(spec.Nodes, min(spec.MostNodes(), uint32(len(m.nodes.List))))
}

// Narrowest returns the possible shape with even shares on the fewest nodes, or else the widest one.
func (m *Matcher) Narrowest(spec *core.JobSpec, region uint32) Shape {
	most, coupled := m.MaxNodes(spec), m.regions.all[region].constraint.couplesNodes()
	shape := m.OnCount(spec, region, spec.Nodes)
	if coupled && shape.Nodes < most {
		most = max(shape.Nodes, min(most, m.regions.all[region].nodes.Len()))
	}
	return widen(shape, most, coupled, func(nodes uint32) Shape { return m.OnCount(spec, region, nodes) })
}

// widen raises the node count of a shape until it is possible, or reaches most.
func widen(shape Shape, most uint32, coupled bool, on func(nodes uint32) Shape) Shape {
	// More nodes need less each, so the set only grows. Until it does, a higher count is no more possible.
	for !shape.Possible() && shape.Nodes < most {
		next := shape.Nodes + 1
		more := sort.Search(int(most-next), func(i int) bool {
			wider := on(next + uint32(i))
			return wider.Possible() || !coupled && wider.Size > shape.Size
		})
		shape = on(next + uint32(more))
	}
	return shape
}

// Requested is Narrowest as if all nodes were in service and no other user had reserved any. It describes a job that
// cannot run now, and has no Set. With splits, the job may take unequal shares.
func (m *Matcher) Requested(spec *core.JobSpec, region uint32, splits bool) Shape {
	threads := m.ChargedThreads(spec.On().Layout, region)
	of := func(size core.Resources, nodes uint32) Shape {
		need := spec.Counted(spec.Rounded(size, threads))
		return Shape{Need: need, Nodes: nodes, Region: region, Size: uint32(len(m.reasons.census(request{need, region}).large))}
	}
	even := func(nodes uint32) Shape { return of(spec.PerNode(nodes), nodes) }
	shape := even(spec.Nodes)
	if !shape.Possible() {
		shape = widen(shape, min(m.MaxNodes(spec), m.reasons.census(request{shape.Need, region}).all), false, even)
	}
	split, flexible := cluster.SplitOf(spec)
	if shape.Possible() || !splits || !flexible {
		return shape
	}
	least := of(split.Least(), 0)
	least.Nodes = split.FewestNodes(func(yield func(cluster.Room) bool) {
		for _, node := range m.reasons.census(request{least.Need, region}).large {
			if !yield(cluster.Room{Free: node.Capacity, Threads: threads}) {
				return
			}
		}
	})
	if least.Nodes == 0 {
		return shape
	}
	least.Uneven = true
	return least
}

// SmallestNode returns the CPUs of the smallest node that holds a shape from Requested, or 0.
func (m *Matcher) SmallestNode(s Shape) uint32 {
	return m.reasons.census(request{s.Need, s.Region}).smallest
}

// SetOfRequested returns the set of the nodes that hold a shape from Requested.
func (m *Matcher) SetOfRequested(s Shape) uint32 {
	var rows []int
	for _, node := range m.reasons.census(request{s.Need, s.Region}).large {
		rows = append(rows, int(m.nodes.Rows[node.Name]))
	}
	return m.Sets.AddRows(rows)
}

// OnCount returns the shape of a request on a given number of nodes.
func (m *Matcher) OnCount(spec *core.JobSpec, region, nodes uint32) Shape {
	size := spec.Rounded(spec.PerNode(nodes), m.ChargedThreads(spec.On().Layout, region))
	s := Shape{Need: spec.Counted(size), Nodes: nodes, Region: region}
	if c := m.regions.all[region].constraint; c.couplesNodes() {
		s.Set, s.Size = m.choose(query{request{size, region}, s.Need, nodes, NeedsIdleNodes(spec), earliestFirst}, c)
	} else {
		s.Set, s.Size = m.Sets.find(request{size, region})
	}
	return m.withinCPULimit(spec, s)
}

// OnNodes returns the shape of a request on exactly the named nodes, if they can hold it.
func (m *Matcher) OnNodes(spec *core.JobSpec, region uint32, names []string) (_ Shape, possible bool) {
	count := uint32(len(names))
	plain, rows := spec.PerNode(count), make([]int, 0, count)
	need := plain
	for _, name := range names {
		row, known := m.nodes.Rows[name]
		if !known || !m.nodes.List[row].Schedulable() || !m.regions.all[region].nodes.Has(int(row)) {
			return Shape{}, false
		}
		if here := spec.Rounded(plain, m.nodes.List[row].ThreadsPerCore()); here.CPUs > need.CPUs {
			need = here
		}
		rows = append(rows, int(row))
	}
	if slices.ContainsFunc(rows, func(row int) bool { return !need.FitsIn(m.nodes.List[row].Capacity) }) {
		return Shape{}, false
	}
	s := m.withinCPULimit(spec, Shape{Need: spec.Counted(need), Nodes: count, Region: region, Set: m.Sets.AddRows(rows), Size: count})
	return s, s.Possible()
}

// DependsOnLoad reports whether the shapes of a request in a region change as jobs start and end.
func (m *Matcher) DependsOnLoad(spec *core.JobSpec, region uint32) bool {
	return spec.On().Spread || m.regions.all[region].constraint.couplesNodes()
}
