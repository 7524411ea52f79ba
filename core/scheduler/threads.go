package scheduler

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job that asks for whole cores takes more CPUs on nodes with more threads per core, but a policy sees one request
// for all nodes. It is shown the largest among the job's nodes, and Apply charges each node its own. So that the
// job can also fill nodes with fewer threads, it has one more variant for each such kind of node.

// threadKinds caches the threads per core of a picture's nodes.
type threadKinds struct {
	all  []uint32          // distinct, ascending; nil: not looked up
	most map[uint32]uint32 // by region
}

// lesserThreads returns the threads per core for which a job needs a variant of its own.
func (p *picture) lesserThreads(layout core.CPULayout) []uint32 {
	if layout.ThreadsPerCore == 0 || len(p.nodes) == 0 {
		return nil
	}
	if p.threads.all == nil {
		for _, node := range p.nodes {
			p.threads.all = append(p.threads.all, node.ThreadsPerCore())
		}
		slices.Sort(p.threads.all)
		p.threads.all = slices.Compact(p.threads.all)
	}
	return p.threads.all[:len(p.threads.all)-1]
}

// chargedThreads returns the threads per core by which a job's request is counted in a region.
func (p *picture) chargedThreads(layout core.CPULayout, region uint32) uint32 {
	if layout.ThreadsPerCore == 0 {
		return 1
	}
	most, known := p.threads.most[region]
	if !known {
		most = 1
		for row, node := range p.nodes {
			if p.regions.has(region, row) {
				most = max(most, node.ThreadsPerCore())
			}
		}
		if p.threads.most == nil {
			p.threads.most = map[uint32]uint32{}
		}
		p.threads.most[region] = most
	}
	return most
}
