package api

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// withBudgets gives budgets to the account physics, and to alice and bob in it.
func (f *fixture) withBudgets() *fixture {
	f.respecify(func(s *core.ClusterSpec) {
		limits := core.Limits{Budget: "cpu=100"}
		s.Rights.OthersJobs, s.Accounts[0].Limits.Budget = core.OthersHidden, "cpu=500,node=0"
		for _, name := range []string{"alice", "bob"} {
			s.Users = append(s.Users, core.User{Name: name, Accounts: []core.Membership{{Account: "physics", Limits: limits}}})
		}
	})
	return f
}

// usedMinutes returns the usage of the CPU budgets that a caller sees, by user.
func (f *fixture) usedMinutes(caller identity) map[string]uint64 {
	used := map[string]uint64{}
	for _, l := range valueOf(ask(caller, specService{f.server}.Limits, &wire.LimitsRequest{})).Limits {
		if l.GetMeasure() == "budget_cpu_minutes" {
			used[l.GetUser()] = l.GetUsed()
		}
	}
	return used
}

func TestBudgetsCountEventsThatTheAutomationHasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t).withBudgets()
		spentBy := func(caller identity) (holders []string) {
			for _, spent := range valueOf(ask(caller, specService{f.server}.Limits, &wire.LimitsRequest{Spent: true})).Spent {
				holders = append(holders, spent.GetHolder())
			}
			return holders
		}
		same(t, "without the automation", f.usedMinutes(asAlice), map[string]uint64{"": 0, "alice": 0})
		sameList(t, "holders without it", spentBy(asAlice))
		f = newFixture(t)
		f.activate(core.PluginAutomation, core.BudgetPlugin)
		ended, requeued := f.running(), f.running(ofBob)
		f.withBudgets()
		f.must(core.CancelJobs{JobSelection: selecting(f.pending()), By: "root"})
		time.Sleep(2 * time.Minute)
		f.end(ended, 1)
		time.Sleep(time.Minute)
		f.must(core.RequeueJobs{JobSelection: selecting(requeued), By: "root"})
		f.end(requeued, 1)
		same(t, "minutes", f.usedMinutes(asOperator), map[string]uint64{"": 5, "alice": 2, "bob": 3})
		same(t, "alice sees her own usage", slices.Contains(spentBy(asAlice), core.HolderOf("physics", "alice", "")), true)
		same(t, "and bob's", slices.Contains(spentBy(asAlice), core.HolderOf("physics", "bob", "")), false)
		f.must(core.ResetUsage{Account: "physics", User: "bob"})
		same(t, "after a reset", f.usedMinutes(asOperator), map[string]uint64{"": 2, "alice": 2, "bob": 0})
	})
}

func TestAllowancesListAccountsWithTheirBudgetsAdded(t *testing.T) {
	f := newFixture(t).withBudgets()
	f.activate(core.PluginAutomation, "bank", (&core.Action{Kind: core.ActionAllow}).Grants()...)
	next := f.view().EventCursor("bank").Next
	f.must(core.ApplyActions{
		Slot: "bank", Activation: f.view().PluginSlot(core.PluginAutomation, "bank").Active.Index, From: next, To: next,
		Actions: []core.Action{
			{Kind: core.ActionAllow, Account: "physics", Resource: "gpu", Seconds: 7},
			{Kind: core.ActionAllow, Holder: "account:physics", Resource: "cpu", Seconds: -10},
			{Kind: core.ActionAllow, Holder: "account:physics", Resource: "node", Seconds: -3},
			{Kind: core.ActionAllow, Holder: core.HolderOf("physics", "bob", ""), Resource: "cpu", Seconds: -1},
		},
	})
	left := map[string]int64{}
	for _, a := range valueOf(ask(asAlice, specService{f.server}.Limits, &wire.LimitsRequest{Allowances: true})).Allowances {
		left[a.GetAccount()+" "+a.GetResource()] = a.GetLeft()
	}
	same(t, "seconds left", left, map[string]int64{"physics gpu": 7, "physics cpu": 500*60 - 10, "physics node": -3})
}

func TestStartingValuesOfUsageWaitForTheBudgetAutomation(t *testing.T) {
	const timeout = 5 * time.Second
	value := &wire.ResetUsageRequest{Account: "physics", Seconds: "cpu=5"}
	imported := &wire.ResetUsageRequest{Imported: wire.FromImportUsage(core.ImportUsage{
		Budgets: []core.ImportedBudget{{Holder: "account:physics", Seconds: "cpu=5"}},
	})}
	for name, c := range map[string]struct {
		q               *wire.ResetUsageRequest
		active, refused bool
		wait            time.Duration
	}{
		"a value":            {value, true, false, timeout},
		"an import":          {imported, true, false, timeout},
		"no automation":      {value, false, false, 0},
		"a plain reset":      {&wire.ResetUsageRequest{Account: "physics"}, true, false, 0},
		"a value that fails": {value, true, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, began := newFixture(t).withBudgets(), time.Now()
			if c.active {
				f.activate(core.PluginAutomation, core.BudgetPlugin)
				f.server.awaitBudget(t.Context()) // it has no event to act on yet
				f.pending()
			}
			if c.refused {
				f.refuse = refusing[core.ResetUsage]
			}
			answer, err := ask(asOperator, specEditService{f.server}.ResetUsage, c.q)
			same(t, name+" fails", err != nil, c.refused)
			same(t, name+" is an import", answer.GetImported(), c.q == imported)
			same(t, name+" waits", time.Since(began), c.wait)
		})
	}
}

func TestBalancesOfASitesOwnBankAreShown(t *testing.T) {
	for name, c := range map[string]struct {
		grant, key string
		want       uint64
	}{
		"a bank":                 {"action:allow", "spent/account:physics", 10},
		"it sets no allowances":  {"action:drain", "spent/account:physics", 0},
		"it publishes no record": {"action:allow", "spent/physics", 0},
	} {
		f := newFixture(t).withBudgets()
		f.activate(core.PluginAutomation, "bank", c.grant)
		next := f.view().EventCursor("bank").Next
		f.must(core.ApplyActions{
			Slot: "bank", Activation: f.view().PluginSlot(core.PluginAutomation, "bank").Active.Index, From: next, To: next,
			State: []core.StateChange{{Plugin: "bank", Entries: []core.StateEntry{{Key: c.key, Value: []byte("0 0 0 account: cpu=600")}}}},
		})
		same(t, name, f.usedMinutes(asOperator)[""], c.want)
		same(t, name+" counts", ledgerOf(f.view(), time.Now()) != nil, c.want > 0)
	}
}
