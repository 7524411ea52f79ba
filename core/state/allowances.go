package state

import (
	"cmp"
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// maxAllowance keeps sums of allowances from overflowing.
const maxAllowance = 1 << 60

func allowanceKey(a *core.Allowance) []byte {
	key := ownerKey(a.Account)
	if a.Holder != "" {
		key = append(key, ownerKey(a.Holder)...)
	}
	return append(key, a.Resource...)
}

// Allowance returns the stored allowance of a budget in the specification, or nil.
func (v *View) Allowance(holder, resource string) *core.Allowance {
	return tableAllowances.get(v.read(), allowanceKey(&core.Allowance{Holder: holder, Resource: resource}))
}

// AllowancesFor returns the allowances that a job draws on: those of AllowancesOf, and those of its budgets.
func (v *View) AllowancesFor(job *core.JobSpec) []*core.Allowance {
	return allowancesFor(v.read(), v.rules, job)
}

func allowancesFor(txn *memdb.Txn, rules *cluster.Rules, job *core.JobSpec) []*core.Allowance {
	budgets := rules.BudgetsOf(job)
	for _, a := range budgets {
		if stored := tableAllowances.get(txn, allowanceKey(a)); stored != nil {
			a.Slot, a.Left = stored.Slot, stored.Left
		}
	}
	return append(budgets, allowancesOf(txn, rules, job.Account)...)
}

// Allowances yields all allowances by account and resource.
func (v *View) Allowances() iter.Seq[*core.Allowance] {
	return tableAllowances.all(v.read(), nil)
}

// AllowancesOf returns the allowances that the jobs of an account draw on.
func (v *View) AllowancesOf(account string) []*core.Allowance {
	return allowancesOf(v.read(), v.rules, account)
}

func allowancesOf(txn *memdb.Txn, rules *cluster.Rules, account string) (found []*core.Allowance) {
	if account == "" || tableAllowances.first(txn) == nil {
		return nil
	}
	for name := range rules.AccountPath(account) {
		found = append(found, tableAllowances.list(txn, ownerKey(name))...)
	}
	return found
}

// allow changes an allowance, which belongs to the automation that created it.
func (e *entry) allow(by *actor, a *core.Action) error {
	next := core.Allowance{Account: a.Account, Resource: a.Resource, Slot: by.Name}
	exists := e.rules.HasAccount(a.Account) && cluster.IsAllowanceResource(a.Resource)
	if a.Holder != "" {
		next.Account, next.Holder, exists = "", a.Holder, e.rules.Holder(a.Holder).Minutes.Of(a.Resource) >= 0
	}
	known := tableAllowances.get(e.txn, allowanceKey(&next))
	switch {
	case known != nil && known.Slot != by.Name:
		return core.Refuse(core.Conflict, "allowance_owned", a.Resource, cmp.Or(a.Holder, a.Account), known.Slot)
	case known != nil && a.Remove:
		tableAllowances.remove(e.txn, known)
		return nil
	case a.Holder != "" && (a.Remove || !exists):
		return core.Refuse(core.NotFound, "budget_unknown", a.Resource, a.Holder)
	case a.Remove || !exists:
		return core.Refuse(core.NotFound, "allowance_unknown", a.Resource, a.Account)
	case known != nil:
		next.Left = known.Left
	}
	bounded := func(n int64) int64 { return min(max(n, -maxAllowance), maxAllowance) }
	next.Left = bounded(next.Left + bounded(a.Seconds))
	tableAllowances.put(e.txn, &next)
	return nil
}

func (e *entry) dropAllowances(slot string) {
	for _, a := range tableAllowances.list(e.txn, nil) {
		if a.Slot == slot {
			tableAllowances.remove(e.txn, a)
		}
	}
}

// drawOnAllowances reserves what a starting job can use. With a count of -1 it undoes that.
func (e *entry) drawOnAllowances(spec *core.JobSpec, held *cluster.Demand, count int64) {
	held.OnlyWholeGPUs = !e.has(feature.ShardAllowances)
	for _, a := range allowancesFor(e.txn, e.rules, spec) {
		if next := *a; next.Slot != "" {
			next.Left, next.Budget = next.Left-count*e.rules.Draws(spec, held, a), 0
			tableAllowances.put(e.txn, &next)
		}
	}
}
