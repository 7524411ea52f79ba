package scheduler

import (
	"iter"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// accounting is a scene that knows usage and quotas. Synthetic scenes do not.
type accounting interface {
	Bills() iter.Seq2[cluster.Payer, cluster.Bill]
	Limits() []state.LimitUsage
}

// drawUsage fills the columns of abi.InputUsage.
func (p *picture) drawUsage(of scene) {
	books, ok := of.(accounting)
	if !ok {
		return
	}
	u, rules := &p.Usage, of.Rules()
	ancestors := []uint32{0} // by depth: the parent of the next row at that depth
	for row, share := range rules.FairShares(rules.Costs(p.now, books.Bills())) {
		u.Account, u.User = append(u.Account, p.sharedString(share.Account)), append(u.User, p.sharedString(share.User))
		u.Parent, u.Shares = append(u.Parent, ancestors[share.Depth]), append(u.Shares, share.Shares)
		u.Used = append(u.Used, share.Cost/1000)
		ancestors = append(ancestors[:share.Depth+1], uint32(row))
	}
	q := &p.Quotas
	for _, limit := range books.Limits() {
		resource := string(limit.Measure)
		if limit.Gres != "" {
			resource += "/" + limit.Gres
		}
		q.Scope, q.Name = append(q.Scope, p.sharedString(string(limit.Scope))), append(q.Name, p.sharedString(limit.Name))
		q.User, q.Resource = append(q.User, p.sharedString(limit.User)), append(q.Resource, p.sharedString(resource))
		q.Max, q.Used = append(q.Max, limit.Most), append(q.Used, limit.Used)
	}
}
