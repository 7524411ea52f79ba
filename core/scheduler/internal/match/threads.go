package match

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// A job that asks for whole cores takes more CPUs on nodes with more threads per core, but a policy sees one request
// for all nodes. It is shown the largest among the job's nodes, and Apply charges each node its own. So that the
// job can also fill nodes with fewer threads, it has one more variant for each such kind of node.

// threadCounts caches the nodes' threads per core.
type threadCounts struct {
	all  []uint32          // distinct, ascending; nil until needed
	most map[uint32]uint32 // by region
}

// ThreadVariants returns the threads per core for which a job needs a variant of its own.
func (m *Matcher) ThreadVariants(layout core.CPULayout) []uint32 {
	if !layout.HoldsCores() || len(m.nodes.List) == 0 {
		return nil
	}
	t := &m.threads
	if t.all == nil {
		for _, node := range m.nodes.List {
			t.all = append(t.all, node.ThreadsPerCore())
		}
		slices.Sort(t.all)
		t.all = slices.Compact(t.all)
	}
	return t.all[:len(t.all)-1]
}

// ChargedThreads returns the threads per core by which a job's request is counted in a region.
func (m *Matcher) ChargedThreads(layout core.CPULayout, region uint32) uint32 {
	if !layout.HoldsCores() {
		return 1
	}
	most, known := m.threads.most[region]
	if !known {
		most = 1
		for row := range m.regions.all[region].nodes.All() {
			most = max(most, m.nodes.List[row].ThreadsPerCore())
		}
		m.threads.most[region] = most
	}
	return most
}
