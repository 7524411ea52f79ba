package match

import (
	"cmp"
	"sort"

	"github.com/rowelhq/rowel/core"
)

// order says which nodes Matcher.choose takes first, after those of --nodelist.
type order uint8

const (
	earliestFirst order = iota
	mostFreeFirst       // of the earliest
	largestFirst        // whatever they run
)

// fixesNodes reports whether a job must take all the nodes that Matcher.choose returns, and not only some of them.
func (c *constraint) fixesNodes() bool {
	return c != nil && (c.Contiguous() || len(c.Counts()) > 0 || len(c.Listed()) > 0)
}

func (m *Matcher) room(row int, by order, whole bool) core.Resources {
	if by == largestFirst {
		return m.nodes.List[row].Capacity
	}
	return m.nodes.FreeAt(row, 0, whole)
}

// compareRooms puts the row first that has more room for a query, unless that takes the earliest.
func (m *Matcher) compareRooms(q query, x, y int) int {
	if q.order == earliestFirst {
		return 0
	}
	a, b := m.room(x, q.order, q.whole), m.room(y, q.order, q.whole)
	if q.need.Gres != "" && a.Gres != b.Gres {
		return cmp.Or(cmp.Compare(b.Gres.Count(core.GresGPU), a.Gres.Count(core.GresGPU)), cmp.Compare(b.CPUs, a.CPUs))
	}
	return cmp.Compare(b.CPUs, a.CPUs)
}

// onFewestNodes returns a shape on the fewest nodes that meet a constraint and together hold its split: in what they have
// free, or with largestFirst when they are idle.
func (m *Matcher) onFewestNodes(s Shape, least request, c *constraint, by order) (_ Shape, found bool) {
	spec, whole := s.Split.Spec, NeedsIdleNodes(s.Split.Spec)
	// try also reports whether no higher count can do better.
	try := func(nodes uint32) (t Shape, holds, last bool) {
		split := *s.Split
		split.MinNodes, split.MaxNodes = nodes, nodes
		t = Shape{Need: spec.Charged(spec.PerNode(nodes), split.Threads), Nodes: nodes, Region: s.Region, Split: &split, Uneven: true}
		if t.Set, t.Size = m.choose(query{least, split.Least, nodes, whole, by}, c); !t.Possible() {
			return t, false, true
		}
		for row := range m.Sets.Nodes(t.Set).All() {
			if !split.Least.FitsIn(m.room(row, by, whole)) {
				return t, false, true
			}
		}
		holds = split.FewestNodes(m.rooms(t, func(row int) core.Resources { return m.room(row, by, whole) })) > 0
		return t, holds, holds
	}
	fewest := s.Split.MinNodes
	most := max(fewest, min(s.Split.MaxNodes, m.regions.all[s.Region].nodes.Len()))
	more := sort.Search(int(most-fewest), func(i int) bool {
		_, _, last := try(fewest + uint32(i))
		return last
	})
	s, found, _ = try(fewest + uint32(more))
	return s, found
}

// withFixedNodes is WithSplit for a constraint that fixes the nodes. It prefers the nodes of the even shape, unless only
// others have room now.
func (m *Matcher) withFixedNodes(s, even Shape, least request, c *constraint) Shape {
	same := s
	if even.Possible() {
		split := *s.Split
		split.MinNodes, split.MaxNodes, same.Split = even.Nodes, even.Nodes, &split
		if m.SplitFitsAt(same, 0) {
			return same
		}
	}
	if now, found := m.onFewestNodes(s, least, c, mostFreeFirst); found {
		return now
	}
	if even.Possible() {
		return same
	}
	if later, found := m.onFewestNodes(s, least, c, largestFirst); found {
		return later
	}
	return even
}
