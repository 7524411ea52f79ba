package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
	"github.com/rowelhq/rowel/core/state"
)

// locate returns the region of a job, and the job with the memory share that it needs there. A policy sees one request
// for all nodes, so that is the share of the node with the least memory for each CPU.
func (a *Assessor) locate(spec *core.JobSpec) (_ *core.JobSpec, region uint32, reason cluster.Verdict) {
	region, reason = a.region(spec)
	if refused(reason) || !a.Limits.Rules.ReservesMemoryShare(spec) {
		return spec, region, reason
	}
	class := a.Limits.class(spec)
	least, _ := a.Match.MemoryPerCPU(region)
	spec = a.Limits.Rules.WithMemoryShare(spec, least)
	if class.YieldsMemoryShare() {
		spec = cluster.WithOptionalShare(spec)
	}
	return spec, region, class.Standing(spec, spec.Nodes)
}

// besideSuspended returns a request, or one that does not wait for its memory share. A suspended job keeps its memory, so
// no job could use its CPUs otherwise.
func (a *Assessor) besideSuspended(submitted *core.JobSpec, r Request) Request {
	if r.Spec == nil || !r.Spec.Omits(core.OmittedMemoryShare) || r.Spec.On().UncountedMemory {
		return r
	}
	level := a.Limits.class(r.Spec).Level
	suspends := lazymap.Get(&a.suspenders, level, func() bool { return a.Limits.Rules.MaySuspend(level) })
	if !suspends && !a.hasSuspended {
		return r
	}
	a.volatile = true
	if r.Allowed == 0 || a.availableAt(&r) == 0 {
		return r
	}
	spec := cluster.WithOptionalShare(r.Spec)
	shape := a.allowedShape(spec, r.Region)
	if !suspends {
		shape = a.onSuspendedNodes(a.shape(spec, r.Region))
	}
	if !shape.Possible() {
		return r
	}
	if optional, _ := a.applyLimits(submitted, spec, shape); optional.Allowed > 0 && (suspends || a.availableAt(&optional) == 0) {
		return optional
	}
	return r
}

// onSuspendedNodes leaves a shape the nodes that have a suspended job.
func (a *Assessor) onSuspendedNodes(s match.Shape) match.Shape {
	if a.suspendedOn == nil {
		a.suspendedOn = a.Nodes.NewSet()
		for job := range a.Source.Allocated() {
			if job.State != core.JobSuspended {
				continue
			}
			for _, placement := range job.Placements {
				if row, known := a.Nodes.Rows[placement.Node]; known {
					a.suspendedOn.Insert(int(row))
				}
			}
		}
	}
	var rows []int
	for row := range a.suspendedOn.All() {
		if a.Match.Sets.Nodes(s.Set).Has(row) && s.Need.FitsIn(a.Nodes.Free[row]) {
			rows = append(rows, row)
		}
	}
	s.Size = uint32(len(rows))
	if s.Possible() {
		s.Set = a.Match.Sets.AddRows(rows)
	}
	return s
}

func hasSuspendedJobs(source Source) bool {
	view, isLive := source.(*state.View)
	return isLive && view.HasSuspendedJobs()
}

// MemoryShares returns core.Start.MemoryShares for a start of a request, as the limits have counted them. With ownNodes, they
// are the shares of its nodes instead, unless a limit counts memory.
func (a *Assessor) MemoryShares(r *Request, start *core.Start, ownNodes bool) []uint64 {
	if !r.Spec.Omits(core.OmittedMemoryShare) {
		return nil
	}
	ownNodes = ownNodes && !a.Limits.class(r.Spec).LimitsMemory()
	shares := make([]uint64, len(start.Nodes))
	for i, need := range r.Spec.Needs(uint32(len(start.Nodes)), start.Shares) {
		node := a.Nodes.List[a.Nodes.Rows[start.Nodes[i]]]
		held := cluster.ForLimits(r.Spec, need, node.ThreadsPerCore())
		shares[i] = held.MemoryMiB
		if ownNodes {
			shares[i] = uint64(held.CPUs) * a.Limits.Rules.WithMemoryShare(r.Spec, cluster.MemoryPerCPU(node)).MemPerCPU
		}
	}
	return shares
}

// UnderstatesMemoryShare reports whether a request's share can be larger than the memory that a policy counts for it.
func (a *Assessor) UnderstatesMemoryShare(r *Request) bool {
	if !r.Spec.Omits(core.OmittedMemoryShare) {
		return false
	}
	least, most := a.Match.MemoryPerCPU(r.Region)
	return least < most || r.Spec.On().Layout.HoldsCores() || r.Spec.On().UncountedMemory
}

// YieldsMemoryShare is cluster.Class.YieldsMemoryShare for a request.
func (a *Assessor) YieldsMemoryShare(r *Request) bool {
	return a.Limits.class(r.Spec).YieldsMemoryShare()
}
