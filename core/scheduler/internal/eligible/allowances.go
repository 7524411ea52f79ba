package eligible

import (
	"iter"
	"math"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// allowances is the part of a Source that automations set. A synthetic cluster lacks it.
type allowances interface {
	Allowances() iter.Seq[*core.Allowance]
	AllowancesOf(account string) []*core.Allowance
}

// allowancesIn returns a source's allowances, or nil if it has none.
func allowancesIn(source Source) allowances {
	if view, ok := source.(allowances); ok {
		for range view.Allowances() {
			return view
		}
	}
	return nil
}

// affordable returns how many starts of a request the allowances of its account leave room for.
func (q *Queue) affordable(r *Request) (uint32, cluster.Verdict) {
	if q.allowances == nil || r.Count == 0 {
		return math.MaxUint32, cluster.Verdict{}
	}
	size := cluster.Asked(r.Spec, r.Nodes)
	if r.Split == nil && r.Spec.Exclusive || r.Spec.On().Layout.HoldsCores() && r.Spec.Tasks%r.Nodes == 0 {
		size.CPUs = max(size.CPUs, uint64(r.Allocation().CPUs)*uint64(r.Nodes))
	}
	return q.Limits.Rules.Affords(r.Spec, &size, q.allowances.AllowancesOf(r.Spec.Account))
}
