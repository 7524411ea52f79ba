package eligible

import (
	"iter"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state"
)

// allowances is the part of a Source that automations set. A synthetic cluster lacks it.
type allowances interface {
	Allowances() iter.Seq[*core.Allowance]
	AllowancesFor(job *core.JobSpec) []*core.Allowance
}

var _ allowances = (*state.View)(nil)

// checkAllowances reads the allowances, and marks all records if any has changed.
func (q *Queue) checkAllowances() {
	var current []*core.Allowance
	if view, ok := q.Source.(allowances); ok {
		current = slices.Collect(view.Allowances())
		if current == nil && q.Limits.Rules.HasBudgets() { // their jobs wait until they have allowances
			current = []*core.Allowance{}
		}
	}
	if !slices.Equal(current, q.allowances) || (current == nil) != (q.allowances == nil) {
		q.allowances, q.Unchanged = current, false
		q.records.markAll()
	}
}

// affordable returns how many starts of a request its allowances leave room for.
func (q *Queue) affordable(r *Request) (uint32, cluster.Verdict) {
	if q.allowances == nil || r.Allowed == 0 {
		return math.MaxUint32, cluster.Verdict{}
	}
	size := q.charged(r)
	return q.Limits.Rules.Affords(r.Spec, &size, q.Source.(allowances).AllowancesFor(r.Spec))
}

// charged returns the size for which a request draws on allowances. For whole nodes that is the least that it can get.
func (q *Queue) charged(r *Request) cluster.Demand {
	size := cluster.Asked(r.Spec, r.Nodes)
	if r.Spec.On().Layout.HoldsCores() && r.Spec.Tasks%r.Nodes == 0 {
		size.CPUs = max(size.CPUs, uint64(r.Allocation().CPUs)*uint64(r.Nodes))
	}
	if !r.Spec.StartsAlone() {
		return size
	}
	nodes, need := r.Nodes, r.Allocation()
	if r.Split != nil {
		nodes, need = r.Spec.Nodes, r.Split.Least
	}
	held := r.Spec.Takes(need, q.Match.Sets.Least(r.Set))
	size.CPUs = max(size.CPUs, uint64(held.CPUs)*uint64(nodes))
	size.MemoryMiB = max(size.MemoryMiB, held.MemoryMiB*uint64(nodes))
	if gres := held.Gres.Times(nodes); r.Spec.Exclusive && gres.Count(core.GresGPU) >= size.Gres.Count(core.GresGPU) {
		size.Gres = gres
	}
	return size
}
