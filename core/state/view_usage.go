package state

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
)

// Used returns what jobs take of a limited count at the moment.
func (v *View) Used(c *cluster.Count) uint64 { return db.Counter{Tree: v.state.InUse}.Used(c) }

// Usage yields all limited counts of which anything is taken.
func (v *View) Usage() iter.Seq[*Usage] { return db.Records(v.state.InUse) }

// LimitUsage is a limit and what jobs take of it at the moment, in the units of the specification.
type LimitUsage struct {
	cluster.Limit
	Used uint64
}

// Limits returns the limits on what jobs take together, except those whose usage depends on the time.
func (v *View) Limits() []LimitUsage {
	return slices.DeleteFunc(v.limits(nil), func(l LimitUsage) bool { return l.Measure == cluster.Minutes || l.Measure == cluster.Accruing })
}

// Holders yields the allocated jobs, and partial records of those that run in another batch system. All count against limits.
func (v *View) Holders() iter.Seq[*core.Job] { return db.Holders(v.state.Read(), v.state.Tables.Jobs) }

// LimitsAt returns every limit on what jobs take together, with its usage at a time.
func (v *View) LimitsAt(now time.Time) []LimitUsage {
	return v.limits(v.state.Rules.TimedUsage(v.Pending(), v.Holders(), now))
}

func (v *View) limits(timed map[cluster.Count]uint64) []LimitUsage {
	var all []LimitUsage
	inUse := sync.OnceValue(func() cluster.NodesInUse { return cluster.FindNodesInUse(v.state.Rules, v.Holders()) })
	counts := slices.SortedFunc(maps.Keys(timed), func(a, b cluster.Count) int { return cmp.Compare(db.UsageKey(&a), db.UsageKey(&b)) })
	for _, limit := range v.state.Rules.Limits(func(yield func(*cluster.Count) bool) {
		for u := range v.Usage() {
			if !yield(&u.Count) {
				return
			}
		}
		for i := range counts {
			if !yield(&counts[i]) {
				return
			}
		}
	}) {
		used := limit.Shown(v.Used(&limit.Count) + timed[limit.Count])
		if limit.Measure == cluster.Nodes && v.Has(feature.Shares) {
			used = inUse().With(limit.Count, nil)
		}
		limit.Most = limit.Shown(limit.Most)
		all = append(all, LimitUsage{limit, used})
	}
	return all
}

// Allowance returns the stored allowance of a budget in the specification, or nil.
func (v *View) Allowance(holder, resource string) *core.Allowance {
	return db.Allowances.Get(v.state.Read(), db.AllowanceKey(&core.Allowance{Holder: holder, Resource: resource}))
}

// AllowancesFor returns the allowances that a job draws on: those of AllowancesOf, and those of its budgets.
func (v *View) AllowancesFor(job *core.JobSpec) []*core.Allowance {
	return usage.AllowancesFor(v.state.Read(), v.state.Rules, job)
}

// Allowances yields all allowances by account and resource.
func (v *View) Allowances() iter.Seq[*core.Allowance] {
	return db.Allowances.All(v.state.Read(), nil)
}

// AllowancesOf returns the allowances that the jobs of an account draw on.
func (v *View) AllowancesOf(account string) []*core.Allowance {
	return usage.AllowancesOf(v.state.Read(), v.state.Rules, account)
}

// Bills yields what the jobs of each payer have cost, for cluster.Rules to bring up to date.
func (v *View) Bills() iter.Seq2[cluster.Payer, cluster.Bill] {
	return func(yield func(cluster.Payer, cluster.Bill) bool) {
		for b := range db.Records(v.state.Tables.Bills) {
			if !yield(b.Payer, b.Bill) {
				return
			}
		}
	}
}

// Priorities returns what weighs the jobs of the view at a time.
func (v *View) Priorities(now time.Time) *cluster.Priorities {
	return v.state.Rules.Priorities(now, v.Nodes(), v.Bills())
}

// FormerAccounts returns the deleted accounts that had a parent. The caller must not change them.
func (v *View) FormerAccounts() []core.FormerAccount { return v.state.FormerAccounts() }
