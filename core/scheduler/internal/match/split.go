package match

import (
	"iter"
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// Split is a request that may take unequal shares of the nodes in its shape's set.
type Split struct {
	cluster.Split
	Least   core.Resources // the smallest share, as it is charged
	Threads uint32         // per core, by which shares are charged
	Number  uint32         // set by Intern, below Matcher.Splits
}

// splitKey is all that a Split's methods read.
type splitKey struct {
	size                                     core.JobSize
	layout                                   core.CPULayout
	minNodes, maxNodes, threads, tasksPerGPU uint32
	overcommit, whole, uncounted, share      bool
}

// Intern returns one shared and unchangeable value for all equal splits, of which even a long queue has few.
func (m *Matcher) Intern(s *Split) *Split {
	spec, on := s.Spec, s.Spec.On()
	key := splitKey{
		spec.Size(), on.Layout, s.MinNodes, s.MaxNodes, s.Threads, on.TasksPerGPU, on.Overcommit, NeedsIdleNodes(spec),
		on.UncountedMemory, spec.Omits(core.OmittedMemoryShare),
	}
	if m.splits[key] == nil {
		s.Number = uint32(len(m.splits))
		m.splits[key] = s
	}
	return m.splits[key]
}

// Splits returns the number of interned splits.
func (m *Matcher) Splits() int { return len(m.splits) }

// WithSplit adds to a request's shape the nodes that hold only a smaller share. If the even shape is not possible, the
// result has the fewest nodes that hold unequal shares. It returns the even shape if those add nothing.
func (m *Matcher) WithSplit(spec *core.JobSpec, even Shape) Shape {
	choice, flexible := cluster.SplitOf(spec)
	if !flexible || m.regions.all[even.Region].partition.MaxCPUsPerNode > 0 || even.Possible() && even.Nodes > choice.MaxNodes {
		return even
	}
	s, threads := even, m.ChargedThreads(spec.On().Layout, even.Region)
	least := request{spec.Rounded(choice.Least(), threads), s.Region}
	s.Split = &Split{Split: choice, Least: spec.Counted(least.need), Threads: threads}
	switch c := m.regions.all[s.Region].constraint; {
	case !c.couplesNodes():
		s.Set, s.Size = m.Sets.find(least)
	case c.fixesNodes():
		return m.withFixedNodes(s, even, least, c)
	case even.Possible(): // the nodes are chosen, so only their shares are open
		s.Split.MinNodes, s.Split.MaxNodes = s.Nodes, s.Nodes
	default:
		if !m.chooseUneven(&s, least, c) {
			return even
		}
	}
	if even.Possible() {
		return s
	}
	s.Nodes = s.Split.FewestNodes(m.rooms(s, func(row int) core.Resources { return m.nodes.List[row].Capacity }))
	if s.Nodes == 0 {
		return even
	}
	s.Need, s.Uneven = spec.Charged(spec.PerNode(s.Nodes), threads), true
	return s
}

// chooseUneven finds a set for a split under a constraint that couples nodes. It doubles the node count until the
// chosen nodes hold the request.
func (m *Matcher) chooseUneven(s *Shape, least request, c *constraint) (found bool) {
	most := s.Split.MaxNodes
	for tried, nodes := uint32(0), s.Split.Spec.Nodes; nodes > tried; {
		s.Set, s.Size = m.choose(query{least, s.Split.Least, nodes, NeedsIdleNodes(s.Split.Spec), earliestFirst}, c)
		if s.Size < nodes {
			if nodes, most = s.Size, s.Size; nodes < s.Split.MinNodes {
				return false
			}
			continue
		}
		s.Split.MaxNodes = nodes
		if s.Split.FewestNodes(m.rooms(*s, func(row int) core.Resources { return m.nodes.List[row].Capacity })) > 0 {
			return true
		}
		tried, nodes = nodes, min(2*nodes, most)
	}
	return false
}

// SplitOn returns a shape with a split on exactly the named nodes, if they are in its set.
func (m *Matcher) SplitOn(s Shape, names []string) (_ Shape, possible bool) {
	rows, count := make([]int, 0, len(names)), uint32(len(names))
	set, _ := m.Sets.find(request{s.Split.Least, s.Region})
	for _, name := range names {
		row, known := m.nodes.Rows[name]
		if !known || !m.Sets.Nodes(set).Has(int(row)) {
			return s, false
		}
		rows = append(rows, int(row))
	}
	split := *s.Split
	split.MinNodes, split.MaxNodes = count, count
	s.Split, s.Nodes, s.Set, s.Size = &split, count, m.Sets.AddRows(rows), count
	s.Need, s.Uneven = split.Spec.Charged(split.Spec.PerNode(count), split.Threads), true
	return s, true
}

func (m *Matcher) rooms(s Shape, free func(row int) core.Resources) iter.Seq[cluster.Room] {
	return func(yield func(cluster.Room) bool) {
		for row := range m.Sets.Nodes(s.Set).All() {
			if room := free(row); room.CPUs > 0 && !yield(cluster.Room{Free: room, Threads: s.Split.Threads}) {
				return
			}
		}
	}
}

// SplitFitsAt reports whether a shape's split has room at a time in Unix milliseconds, if every job runs to its limit.
// 0 means now.
func (m *Matcher) SplitFitsAt(s Shape, at int64) bool { return m.splitNodesAt(s, at) > 0 }

func (m *Matcher) splitNodesAt(s Shape, at int64) uint32 {
	whole := NeedsIdleNodes(s.Split.Spec)
	return s.Split.FewestNodes(m.rooms(s, func(row int) core.Resources { return m.nodes.FreeAt(row, at, whole) }))
}

// SplitForecast returns when a shape's split first has room, as SplitFitsAt counts it, and the rows with the most
// free CPUs then.
func (m *Matcher) SplitForecast(s Shape) (at int64, rows []int) {
	times := m.nodes.ReleaseTimes()
	first := sort.Search(len(times), func(i int) bool { return m.SplitFitsAt(s, times[i]) })
	if first == len(times) {
		return inventory.Never, nil
	}
	at, rows = times[first], slices.Collect(m.Sets.Nodes(s.Set).All())
	cpus := func(row int) int { return int(m.nodes.FreeAt(row, at, NeedsIdleNodes(s.Split.Spec)).CPUs) }
	slices.SortStableFunc(rows, func(a, b int) int { return cpus(b) - cpus(a) })
	return at, rows[:m.splitNodesAt(s, at)]
}
