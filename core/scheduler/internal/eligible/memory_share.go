package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// MemoryShares returns core.Start.MemoryShares for a start of a request, as the policy and the limits have counted them.
func (a *Assessor) MemoryShares(r *Request, start *core.Start) []uint64 {
	if !r.Spec.Omits(core.OmittedMemoryShare) {
		return nil
	}
	shares := make([]uint64, len(start.Nodes))
	for i, need := range r.Spec.Needs(uint32(len(start.Nodes)), start.Shares) {
		node := a.Nodes.List[a.Nodes.Rows[start.Nodes[i]]]
		shares[i] = r.Spec.Charged(need, node.ThreadsPerCore()).MemoryMiB
	}
	return shares
}

// MayRaiseMemoryShares reports whether some nodes would give a request a larger share than it was offered with, and no
// limit has counted the smaller one.
func (a *Assessor) MayRaiseMemoryShares(r *Request) bool {
	if !r.Spec.Omits(core.OmittedMemoryShare) {
		return false
	}
	least, most := a.Match.MemoryPerCPU(r.Region)
	return (least < most || r.Spec.On().Layout.HoldsCores()) && !a.Limits.class(r.Spec).LimitsMemory()
}

// FullMemoryShare returns the share of a node for all CPUs that a need of a request holds there.
func (a *Assessor) FullMemoryShare(r *Request, need core.Resources, node *core.Node) uint64 {
	perCPU := a.Limits.Rules.WithMemoryShare(r.Spec, cluster.MemoryPerCPU(node)).MemPerCPU
	return perCPU * uint64(r.Spec.Charged(need, node.ThreadsPerCore()).CPUs)
}
