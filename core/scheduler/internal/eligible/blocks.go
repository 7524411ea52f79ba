package eligible

import (
	"cmp"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// A policy knows nothing of --exclusive=topo. Such a job is offered only the nodes of idle blocks, and package validate
// drops the starts that would share a block within one plan. Once it runs, the policy sees it as holding all nodes of its
// blocks. The first such job that finds too few idle blocks claims those that will be idle first.

// OwnsBlocks reports whether a job will have its blocks to itself.
func (s *Scope) OwnsBlocks(spec *core.JobSpec) bool {
	return s.Topology != nil && len(s.Topology.Partition(spec.Partition).Blocks) > 0 &&
		topology.WantsOwnBlocks(s.Source.Rules(), spec)
}

// blockOffer is the nodes of a shape that lie in one base block, or outside all.
type blockOffer struct {
	block int // -1: outside
	rows  []int
	idle  int64 // when no job is left in the block, in Unix milliseconds; 0: now
}

// withinIdleBlocks removes from a shape the nodes of the blocks in which a job runs. If too few remain, it returns a claim.
func (a *Assessor) withinIdleBlocks(spec *core.JobSpec, s match.Shape) (match.Shape, *partClaim) {
	a.volatile = true
	blocks := a.Topology.BlocksOf(spec.Partition)
	request := topology.RequestOf(spec, s.Nodes)
	offers := a.blockOffers(a.Topology.Partition(spec.Partition), s)
	var rows []int
	for i, offer := range offers {
		for range offer.rows {
			blocks.Add(offer.block)
		}
		rows = append(rows, offer.rows...)
		if i+1 < len(offers) && offers[i+1].idle == offer.idle {
			continue
		}
		chosen, holds := blocks.Hold(request)
		if !holds {
			continue
		}
		narrowed := s
		narrowed.Set = a.Match.Sets.AddRows(slices.Sorted(slices.Values(rows)))
		narrowed.Size = uint32(len(rows))
		if s.Split != nil && !a.Match.SplitFitsAt(narrowed, inventory.Never) {
			continue
		}
		if offer.idle == 0 {
			return narrowed, nil
		}
		return s, &partClaim{nodes: a.nodesOfBlocks(spec.Partition, chosen), at: offer.idle}
	}
	return s, &partClaim{nodes: a.Nodes.NewSet(), at: inventory.Never}
}

// blockOffers groups the nodes of a shape by their block, the first to be idle first.
func (a *Assessor) blockOffers(network *core.Network, s match.Shape) []blockOffer {
	offers := make([]blockOffer, len(network.Units)+1)
	for row := range a.Match.Sets.Nodes(s.Set).All() {
		block := network.Leaf(a.Nodes.List[row].Name)
		offers[block+1].block = block
		offers[block+1].rows = append(offers[block+1].rows, row)
	}
	offers = slices.DeleteFunc(offers, func(o blockOffer) bool { return len(o.rows) == 0 })
	for i := range offers {
		if offers[i].block < 0 {
			continue
		}
		for _, name := range network.Units[offers[i].block].Nodes {
			if row, known := a.Nodes.Rows[name]; known {
				offers[i].idle = max(offers[i].idle, a.Nodes.AvailableAt(int(row), core.Resources{}, true))
			}
		}
	}
	slices.SortStableFunc(offers, func(x, y blockOffer) int { return cmp.Compare(x.idle, y.idle) })
	return offers
}

func (a *Assessor) nodesOfBlocks(partition string, blocks []int) inventory.Set {
	set := a.Nodes.NewSet()
	for _, block := range blocks {
		a.Nodes.InsertNames(set, a.Topology.Partition(partition).Units[block].Nodes)
	}
	return set
}
