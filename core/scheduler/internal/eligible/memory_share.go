package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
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
	return spec, region, class.Standing(spec, spec.Nodes)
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
		held := r.Spec.Charged(need, node.ThreadsPerCore())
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
	return least < most || r.Spec.On().Layout.HoldsCores() || r.SkippedMemory > 0
}
