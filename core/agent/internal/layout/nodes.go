package layout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The beginnings of refusals, in the words that Slurm's users and tools know.
const (
	noNodes  = "Requested node configuration is not available"
	noCount  = "Node count specification invalid"
	noCPUs   = "More processors requested than permitted"
	noMemory = "Memory required by task is not available"
	noGres   = "Invalid generic resource (gres) specification"
)

// selection is the nodes that a step may use, as indexes into the job's.
type selection struct {
	required, optional []int
	minNodes, maxNodes int
	arbitrary          []int // the node of each rank; nil: the distribution decides
}

// selectNodes applies --nodelist, --exclude, --relative and --nodes.
func (p *Pool) selectNodes(d *Demand) error {
	request := d.request
	skip := map[int]bool{}
	for _, name := range request.GetExclude() {
		if i, ours := p.index[name]; ours {
			skip[i] = true
		}
	}
	var listed []int
	for _, name := range request.GetNodes() {
		i, ours := p.index[name]
		switch {
		case !ours:
			return fmt.Errorf("%s: node %.80s is not in the job, which has %s", noNodes, name, p.names())
		case slices.Contains(request.GetExclude(), name):
			return fmt.Errorf("%s: node %s is both required and excluded", noNodes, name)
		case !skip[i]:
			d.required, skip[i] = append(d.required, i), true
		}
		listed = append(listed, i)
	}
	if request.GetDistribution() == wire.Distribution_DISTRIBUTION_ARBITRARY && len(listed) > 0 {
		return d.selectArbitrary(listed)
	}
	first := int(min(request.GetRelative(), uint32(len(p.nodes))))
	if first == len(p.nodes) {
		return fmt.Errorf("%s: --relative=%d, but the job's nodes are numbered 0 to %d",
			noCount, request.GetRelative(), len(p.nodes)-1)
	}
	isCandidate := func(i int) bool { return !skip[i] }
	if most := max(d.shape.GetMinNodes(), d.shape.GetMaxNodes()); d.shape.GetMinNodes() > 0 && len(d.required) > int(most) {
		d.required, isCandidate = nil, func(i int) bool { return slices.Contains(listed, i) } // the list offers a choice
	}
	for i := first; i < len(p.nodes); i++ {
		if isCandidate(i) && p.nodes[i].lost == "" {
			d.optional = append(d.optional, i)
		}
	}
	if err := p.countNodes(d); err != nil {
		return err
	}
	if request.Relative != nil {
		d.optional = d.optional[:min(len(d.optional), d.maxNodes)]
	}
	return nil
}

func (d *Demand) selectArbitrary(listed []int) error {
	if d.tasks = cmp.Or(d.tasks, uint32(len(listed))); int(d.tasks) > len(listed) {
		return fmt.Errorf("%s: the arbitrary distribution needs a node name for each of %d tasks, and has %d",
			noCount, d.tasks, len(listed))
	}
	d.arbitrary = listed[:d.tasks]
	d.required = slices.Compact(slices.Sorted(slices.Values(d.arbitrary)))
	d.minNodes, d.maxNodes = len(d.required), len(d.required)
	return nil
}

// countNodes sets the least and the most nodes. Without --nodes a step spreads over all that it may use.
func (p *Pool) countNodes(d *Demand) error {
	available, asked := len(d.required)+len(d.optional), d.shape.GetMinNodes() > 0
	limit := available // the most that get a task and a GPU
	for _, n := range []uint32{d.tasks, d.perStep.Count} {
		if n > 0 {
			limit = min(limit, int(n))
		}
	}
	if asked {
		d.minNodes, d.maxNodes = int(d.shape.GetMinNodes()), int(max(d.shape.GetMinNodes(), d.shape.GetMaxNodes()))
	} else {
		d.maxNodes = min(limit, int(cmp.Or(d.request.GetInherited().GetMaxNodes(), core.MaxNodesPerJob)))
		if perNode := d.shape.GetTasksPerNode(); perNode > 0 && d.tasks > 0 {
			d.maxNodes = min(limit, int(ceilDiv(uint64(d.tasks), uint64(perNode))))
		}
		d.maxNodes, d.minNodes = max(d.maxNodes, len(d.required)), max(1, len(d.required))
		if d.request.GetDistribution() != wire.Distribution_DISTRIBUTION_PACK {
			d.minNodes = max(d.minNodes, d.maxNodes)
		}
	}
	switch {
	case d.minNodes > available:
		return fmt.Errorf("%s: the step needs %d nodes, and can use %d of the job's (%s)",
			noCount, d.minNodes, available, p.names())
	case d.minNodes > limit && asked:
		d.Warnings = append(d.Warnings, fmt.Sprintf("%d nodes are more than the step has tasks or GPUs for: using %d",
			d.minNodes, limit))
	}
	d.minNodes, d.maxNodes = min(d.minNodes, limit), min(d.maxNodes, limit)
	d.required = d.required[:min(len(d.required), limit)]
	return nil
}

func (p *Pool) names() string {
	names := make([]string, len(p.nodes))
	for i, n := range p.nodes {
		names[i] = n.Name
	}
	return core.FoldHosts(names)
}
