package backfill

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// reservingWeights returns the weights by which a reservation chooses, or nil if no node is powered down. Busy nodes
// come first, then those that are furthest from being up, and idle ones last.
//
// With the usual order, a reservation would take each node that is powered up for a job behind it. That job would have
// others powered up in turn, and never start.
func (s *scheduler) reservingWeights() []uint32 {
	const step, idle = abi.PowerWeight, 7
	nodes := &s.c.Nodes
	if !slices.ContainsFunc(nodes.Weight, func(weight uint32) bool { return weight >= step }) {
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
