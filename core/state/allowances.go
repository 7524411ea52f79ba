package state

import (
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// maxAllowance keeps sums of allowances from overflowing.
const maxAllowance = 1 << 60

func allowanceKey(a *core.Allowance) []byte { return append(ownerKey(a.Account), a.Resource...) }

// Allowances yields all allowances by account and resource.
func (v *View) Allowances() iter.Seq[*core.Allowance] {
	return all[core.Allowance](v, tableAllowances, indexID, nil)
}

// AllowancesOf returns the allowances that the jobs of an account draw on.
func (v *View) AllowancesOf(account string) []*core.Allowance {
	return allowancesOf(v.read(), v.rules, account)
}

func allowancesOf(txn *memdb.Txn, rules *cluster.Rules, account string) (found []*core.Allowance) {
	if account == "" || first[core.Allowance](txn, tableAllowances, indexID+"_prefix", nil) == nil {
		return nil
	}
	for name := range rules.AccountPath(account) {
		found = append(found, collect[core.Allowance](txn, tableAllowances, indexID, ownerKey(name))...)
	}
	return found
}

// allow changes an allowance, which belongs to the automation that created it.
func (e *entry) allow(by *actor, a *core.Action) error {
	next := core.Allowance{Account: a.Account, Resource: a.Resource, Slot: by.Name}
	known := first[core.Allowance](e.txn, tableAllowances, indexID, allowanceKey(&next))
	switch {
	case known != nil && known.Slot != by.Name:
		return core.Refuse(core.Conflict, "allowance_owned", a.Resource, a.Account, known.Slot)
	case known != nil && a.Remove:
		must(e.txn.Delete(tableAllowances, known))
		return nil
	case a.Remove || !e.rules.HasAccount(a.Account) || !cluster.IsAllowanceResource(a.Resource):
		return core.Refuse(core.NotFound, "allowance_unknown", a.Resource, a.Account)
	case known != nil:
		next.Left = known.Left
	}
	bounded := func(n int64) int64 { return min(max(n, -maxAllowance), maxAllowance) }
	next.Left = bounded(next.Left + bounded(a.Seconds))
	must(e.txn.Insert(tableAllowances, &next))
	return nil
}

// drawOnAllowances reserves what a starting job can use. With a count of -1 it undoes that.
func (e *entry) drawOnAllowances(spec *core.JobSpec, held *cluster.Demand, count int64) {
	for _, a := range allowancesOf(e.txn, e.rules, spec.Account) {
		next := *a
		next.Left -= count * e.rules.ResourceSeconds(spec, held, a.Resource)
		must(e.txn.Insert(tableAllowances, &next))
	}
}
