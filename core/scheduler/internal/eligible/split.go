package eligible

import (
	"slices"
	"sort"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// withSplit lets a shape take unequal shares, unless the choice of nodes decides whether the job is within a limit.
func (a *Assessor) withSplit(spec *core.JobSpec, even match.Shape) match.Shape {
	if !a.Splits || spec.MostNodes() == 1 || a.Limits.class(spec).DependsOnNodes(spec) {
		return even
	}
	return a.Match.WithSplit(spec, even)
}

// limitSplit lowers the node count of a request's split to what the limits allow now.
func (a *Assessor) limitSplit(r *Request) {
	split, class := r.Split, a.Limits.class(r.Spec)
	exceeds := func(nodes uint32) bool {
		if refused(class.Standing(r.Spec, nodes)) {
			return true
		}
		if !class.Limited(r.Spec) {
			return false
		}
		demand := class.Asked(r.Spec, nodes)
		takes := class.Takes(nil, &demand)
		if slices.Equal(takes, r.Takes) {
			return false
		}
		a.volatile = true
		starts, _ := a.Limits.room(takes)
		return starts == 0
	}
	if split.MaxNodes = max(r.Nodes, min(split.MaxNodes, r.Size)); exceeds(split.MaxNodes) {
		more := sort.Search(int(split.MaxNodes-r.Nodes), func(i int) bool { return exceeds(r.Nodes + 1 + uint32(i)) })
		split.MaxNodes = r.Nodes + uint32(more)
	}
}

// TakesFor returns the amounts by which a start with these resources on its nodes uses each limit, or the per-job limit
// that it exceeds.
func (l *Limits) TakesFor(spec *core.JobSpec, needs []core.Resources) ([]cluster.Take, cluster.Verdict) {
	class, demand := l.class(spec), cluster.Total(spec, needs)
	takes := class.Takes(nil, &demand)
	return takes, class.Exceeds(&demand)
}
