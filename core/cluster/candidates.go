package cluster

import (
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Candidates yields the nodes that a valid job's partition, reservation and node selection options allow,
// whatever their size and state. It may yield more nodes than the scheduler would use, never fewer.
func (r *Rules) Candidates(job *core.JobSpec, nodes iter.Seq[*core.Node]) iter.Seq[*core.Node] {
	return func(yield func(*core.Node) bool) {
		partition, where := r.partitions[job.Partition], job.Where()
		if partition == nil {
			return
		}
		own := r.named(job.On().Reservation)
		confined := own != nil && own.Nodes != "" && !own.Flex
		only := hostSets{}.of(job.On().NodeList)
		if len(only) < int(job.MostNodes()) {
			only = nil
		}
		for node := range nodes {
			if _, listed := only[node.Name]; only != nil && !listed || confined && !own.has(node.Name) {
				continue
			}
			if r.Has(partition, node) && r.selects(where, node) && !yield(node) {
				return
			}
		}
	}
}

func (r *Rules) selects(where *core.Where, node *core.Node) bool {
	if where == nil {
		return true
	}
	features := r.Features(node)
	matches := func(option core.FeatureTest) bool { return option.Match(features) }
	return !where.Excludes(node.Name) && !where.Lacks(features) &&
		(len(where.Options()) == 0 || slices.ContainsFunc(where.Options(), matches))
}
