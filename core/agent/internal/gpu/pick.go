package gpu

import (
	"slices"

	"github.com/rowelhq/rowel/core/wire"
)

// maxExhaustive is the most free GPUs of which Pick compares every set: 12,870 at worst.
const maxExhaustive = 16

// Pick chooses count of the free devices, or all if fewer are free. It prefers, in this order: with spread, an even
// distribution over the NUMA nodes; the most links within the set; the fewest NUMA nodes; the fewest links to the devices
// that stay free; the fullest NUMA nodes; the lowest numbers.
func Pick(free []*wire.Device, links Links, count int, spread bool) (chosen []*wire.Device) {
	if count <= 0 || count >= len(free) || (len(links) == 0 && !spread) {
		return pickByNUMA(free, count)
	}
	c := newChoice(free, links, spread)
	if c.isUniform() && !spread { // as behind an NVSwitch
		return pickByNUMA(free, count)
	}
	if len(free) <= maxExhaustive {
		c.tryAll(nil, 0, count)
	} else {
		c.tryGreedily(count)
	}
	for _, i := range c.best {
		chosen = append(chosen, free[i])
	}
	return chosen
}

// choice searches for the best set of devices, which it names by their positions among the free ones.
type choice struct {
	links  [][]int // in both directions together
	numa   []int   // of each device: an index into sizes
	sizes  []int   // the free devices of each NUMA node
	spread bool

	best     []int
	bestCost cost
}

// cost has Pick's criteria in their order. Lower is better.
type cost [5]int

func (c cost) below(other cost) bool { return slices.Compare(c[:], other[:]) < 0 }

func newChoice(free []*wire.Device, links Links, spread bool) *choice {
	c := &choice{spread: spread, sizes: make([]int, len(free))}
	for _, from := range free {
		var row []int
		for _, to := range free {
			row = append(row, links.Count(from.Index, to.Index)+links.Count(to.Index, from.Index))
		}
		node := slices.IndexFunc(free, func(d *wire.Device) bool { return slices.Equal(d.NumaNodes, from.NumaNodes) })
		c.links, c.numa = append(c.links, row), append(c.numa, node)
		c.sizes[node]++
	}
	return c
}

func (c *choice) isUniform() bool {
	for i, row := range c.links {
		if slices.ContainsFunc(row[:i], func(count int) bool { return count != c.links[0][1] }) {
			return false
		}
	}
	return true
}

func (c *choice) costOf(set []int) cost {
	var imbalance, inner, nodes, outer, room int
	used := make([]int, len(c.sizes))
	for _, i := range set {
		used[c.numa[i]]++
		for _, count := range c.links[i] {
			outer += count
		}
		for _, j := range set {
			inner += c.links[i][j]
		}
	}
	for node, count := range used {
		if c.spread {
			imbalance += count * count
		}
		if count > 0 {
			nodes++
			room += c.sizes[node]
		}
	}
	return cost{imbalance, -inner, nodes, outer - inner, room}
}

func (c *choice) try(set []int) {
	if cost := c.costOf(set); c.best == nil || cost.below(c.bestCost) {
		c.best, c.bestCost = slices.Clone(set), cost
	}
}

// tryAll tries every way to complete a set with the devices from next on.
func (c *choice) tryAll(set []int, next, count int) {
	if len(set) == count {
		c.try(set)
		return
	}
	for i := next; i <= len(c.links)-(count-len(set)); i++ {
		c.tryAll(append(set, i), i+1, count)
	}
}

// tryGreedily grows a set from each device, always by the one with the most links to it.
func (c *choice) tryGreedily(count int) {
	for next := range c.links {
		var set []int
		toSet, used := make([]int, len(c.links)), make([]int, len(c.sizes))
		for len(set) < count {
			set = append(set, next)
			used[c.numa[next]]++
			for i, links := range c.links[next] {
				toSet[i] += links
			}
			next = c.closest(set, toSet, used)
		}
		c.try(set)
	}
}

// closest returns the best device to add to a set, given each device's links to the set and the set's devices on each
// NUMA node.
func (c *choice) closest(set, toSet, used []int) int {
	best, lowest := -1, cost{}
	for i := range c.links {
		own := cost{0, -toSet[i], -used[c.numa[i]]}
		if c.spread {
			own[0] = used[c.numa[i]]
		}
		if !slices.Contains(set, i) && (best < 0 || own.below(lowest)) {
			best, lowest = i, own
		}
	}
	return best
}

// pickByNUMA is Pick where links make no difference. It takes the fullest NUMA node that has enough.
func pickByNUMA(free []*wire.Device, count int) (chosen []*wire.Device) {
	var nodes [][]*wire.Device
	for _, d := range free {
		i := slices.IndexFunc(nodes, func(n []*wire.Device) bool { return slices.Equal(n[0].NumaNodes, d.NumaNodes) })
		if i < 0 {
			i, nodes = len(nodes), append(nodes, nil)
		}
		nodes[i] = append(nodes[i], d)
	}
	for count = min(count, len(free)); len(chosen) < count; {
		best, want := 0, count-len(chosen)
		for i, node := range nodes {
			if len(nodes[best]) < want {
				if len(node) > len(nodes[best]) {
					best = i
				}
			} else if len(node) >= want && len(node) < len(nodes[best]) {
				best = i
			}
		}
		want = min(want, len(nodes[best]))
		chosen, nodes[best] = append(chosen, nodes[best][:want]...), nodes[best][want:]
	}
	return chosen
}
