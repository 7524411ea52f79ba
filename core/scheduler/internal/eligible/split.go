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
	if !a.Splits || spec.MostNodes() == 1 || a.limitedByNodes(spec, even.Region) {
		return even
	}
	return a.splitBesideParts(even, a.Match.WithSplit(spec, even))
}

// allowedShape is withSplit of a request's shape. If even shares take more nodes than a job may have, it has the
// fewest nodes that hold unequal ones.
func (a *Assessor) allowedShape(spec *core.JobSpec, region uint32) match.Shape {
	even := a.shape(spec, region)
	shape := a.withSplit(spec, even)
	if shape.Split != nil && shape.Nodes > spec.Nodes && refused(a.Limits.class(spec).Standing(spec, shape.Nodes)) {
		if even.Possible() && even.Nodes < shape.Nodes { // only the nodes that have room now are too many
			return even
		}
		even.Size = 0
		if fewer := a.withSplit(spec, even); fewer.Split != nil {
			return fewer
		}
	}
	return shape
}

// limitedByNodes reports whether the choice of nodes decides if a job is within its limits now. Whole cores do not
// count while the limits leave room for a partly used core on every node.
func (a *Assessor) limitedByNodes(spec *core.JobSpec, region uint32) bool {
	class := a.Limits.class(spec)
	if depends := class.DependsOnNodes(spec); !depends || class.DependsOnNodes(cluster.OnSingleThreads(spec)) {
		return depends
	}
	threads := a.Match.ChargedThreads(spec.On().Layout, region)
	nodes := a.Match.MaxNodes(spec)
	if threads == 1 {
		return false
	}
	used := uint64(spec.On().Layout.UsedThreads(threads))
	most := class.Asked(spec, nodes)
	unused := uint64(nodes) * (used - 1)
	most.CPUs = (most.CPUs + unused) / used * uint64(threads)
	most.MemoryMiB = most.MemoryMiB + unused*spec.MemPerCPU
	if spec.On().Layout.IdleThreadMemory {
		most.MemoryMiB = max(most.MemoryMiB, most.CPUs*spec.MemPerCPU)
	}
	if spec.Omits(core.OmittedMemoryShare) {
		most.MemoryMiB, most.MemoryShareMiB = 0, most.CPUs*spec.MemPerCPU
	}
	most.Nodes, most.Licenses, a.volatile = 0, "", true
	starts, _ := a.Limits.room(class.Takes(nil, &most))
	return starts == 0 || refused(class.Exceeds(&most))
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
		starts, reached := a.Limits.room(takes)
		return starts == 0 && reached.Scope != cluster.OfLicense // those come last, and are the same on any nodes
	}
	split.MaxNodes = max(r.Nodes, min(split.MaxNodes, r.Size))
	if exceeds(split.MaxNodes) {
		more := sort.Search(int(split.MaxNodes-r.Nodes), func(i int) bool { return exceeds(r.Nodes + 1 + uint32(i)) })
		split.MaxNodes = r.Nodes + uint32(more)
	}
}

// TakesFor returns the amounts by which a start with these resources on its nodes uses each limit, or the per-job limit
// that it exceeds.
func (l *Limits) TakesFor(r *Request, needs []core.Resources) ([]cluster.Take, cluster.Verdict) {
	class, demand := l.class(r.Spec), cluster.Total(r.Spec, needs)
	takes := class.Takes(nil, &demand)
	fixed := func(t cluster.Take) bool {
		return t.Scope == cluster.OfLicense || (r.atNodeLimit && t.Measure == cluster.Nodes)
	}
	takes = slices.DeleteFunc(takes, fixed)
	for _, take := range r.Takes {
		if fixed(take) {
			takes = append(takes, take)
		}
	}
	return takes, class.Exceeds(&demand)
}
