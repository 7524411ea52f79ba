package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// addAwakeSets appends a copy of each node set without the nodes that are powered down or booting. It returns the number
// of the first copy, or 0 if all nodes are up.
func addAwakeSets(c *cycle.Cycle) uint32 {
	var asleep []uint32
	for n, weight := range c.Nodes.Weight {
		if weight >= abi.PowerWeight {
			asleep = append(asleep, uint32(n))
		}
	}
	if asleep == nil {
		return 0
	}
	given, removed := c.Sets, setOf(asleep, c.SetWords())
	c.Sets = slices.Clip(given) // the input stays as it is
	for i, word := range given {
		c.Sets = append(c.Sets, word&^removed[i%len(removed)])
	}
	return uint32(len(given) / len(removed))
}

// placeAwakeFirst is place, but it has nodes powered up only for a job that does not fit on the others.
func (s *scheduler) placeAwakeFirst(job uint32, r request, passed int) division {
	if awake := r; s.awake > 0 {
		awake.set += s.awake
		if d := s.place(job, awake, passed); len(d.nodes) > 0 {
			return d
		}
	}
	return s.place(job, r, passed)
}

// reservingWeights returns the weights by which a reservation chooses, or nil if no node is powered down. Busy nodes
// come first, then those that are furthest from being up, and idle ones last.
//
// With the usual order, a reservation would take each node that is powered up for a job behind it. That job would have
// others powered up in turn, and never start.
func (s *scheduler) reservingWeights() []uint32 {
	const step, idle = abi.PowerWeight, 7
	nodes := &s.c.Nodes
	if s.awake == 0 {
		return nil
	}
	weights := slices.Clone(nodes.Weight)
	for n, weight := range weights {
		if steps := weight / step; steps > 0 || s.c.Free.CPUs[n] == nodes.CPUs[n] {
			weights[n] = (idle-steps)*step + weight%step
		}
	}
	return weights
}

// useWeights replaces the nodes' weights, and returns the previous ones.
func (s *scheduler) useWeights(weights []uint32) (previous []uint32) {
	previous, s.c.Nodes.Weight, s.nodes.weights = s.c.Nodes.Weight, weights, weights
	return previous
}
