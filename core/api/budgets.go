package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/ledger"
)

// bankOf returns the name of the automation whose balances are shown: the shipped one, which counts even before it has
// published any, or else the first that may set allowances and has published one.
func bankOf(view *state.View) string {
	if view.EventCursor(core.BudgetPlugin) != nil {
		return core.BudgetPlugin
	}
	for _, slot := range view.PluginSlots(core.PluginAutomation) {
		if slot.Active == nil || slot.Name == core.ShadowSlot || !slices.Contains(slot.Active.Grants, "action:"+core.ActionAllow) {
			continue
		}
		for entry := range view.StateEntries(slot.Name) {
			if strings.HasPrefix(entry.Key, ledger.Prefix+core.AccountHolder) {
				return slot.Name
			}
		}
	}
	return core.BudgetPlugin
}

// ledgerOf returns a copy of the published balances, or nil if no automation counts them. It includes the events
// that the automation has not seen and the jobs that still run, so an answer does not depend on its progress.
func ledgerOf(view *state.View, now time.Time) *ledger.Ledger {
	bank := bankOf(view)
	cursor, rules := view.EventCursor(bank), view.Rules()
	if cursor == nil {
		return nil
	}
	spent := ledger.Open(new(plugindata.Reader).Read(view, bank, []string{abi.InputState}))
	for batch := range view.EventsFrom(cursor.Next) {
		for _, e := range batch.Events[max(cursor.Next, batch.First)-batch.First:] {
			if e.Slot != "" && e.Slot != bank {
				continue
			}
			if e.Kind == core.EventUsageReset {
				spent.Reset(plugindata.Reset(rules, &e), batch.At.UnixMilli())
			}
			if e.Kind != core.EventEnded && e.Kind != core.EventRequeued {
				continue
			}
			if job := view.RecordOf(batch.Index, &e); job != nil && len(job.Placements) > 0 {
				if !e.Split {
					e.RunSeconds = uint64(job.Accounted(now) / time.Second)
				}
				spent.Charge(plugindata.Charge(rules, job), e.RunSeconds, job.EndedAt.UnixMilli())
			}
		}
	}
	for job := range view.Allocated() {
		spent.Charge(plugindata.Charge(rules, job), uint64(job.Accounted(now)/time.Second), now.UnixMilli())
	}
	return spent
}

// spentTime lists the usage of the holders that the caller may see.
func spentTime(view *state.View, caller access, now time.Time) (list []*wire.SpentTime) {
	spent := ledgerOf(view, now)
	if spent == nil {
		return nil
	}
	list = append(list, &wire.SpentTime{Holder: core.AccountHolder}) // shows that usage is counted; a record replaces it
	for _, holder := range spent.Holders() {
		if count, account := cluster.CountOf(holder); caller.seesUsage(count.User, account) {
			list = append(list, &wire.SpentTime{Holder: holder, Seconds: spent.Spent(holder, now.UnixMilli())})
		}
	}
	return list
}

// budgetLimits lists the specification's budgets that the caller may see, in minutes.
func budgetLimits(view *state.View, caller access, now time.Time) (limits []*wire.LimitUsage) {
	if !view.Rules().HasBudgets() {
		return nil
	}
	spent := ledgerOf(view, now)
	for h := range view.Rules().Budgeted() {
		count, account := cluster.CountOf(h.Name)
		if !caller.seesUsage(count.User, account) {
			continue
		}
		for resource, minutes := range h.Minutes.Amounts() {
			l := &wire.LimitUsage{Scope: string(count.Scope), Name: count.Name, User: count.User, Measure: "budget_" + resource + "_minutes"}
			if l.Most = uint64(minutes); spent != nil {
				l.Used = uint64(spent.Spent(h.Name, now.UnixMilli())[resource]+0.5) / 60
			}
			limits = append(limits, l)
		}
	}
	return limits
}

// accountAllowances lists what is left of the accounts' allowances and budgets.
func accountAllowances(view *state.View) (list []*wire.Allowance) {
	for stored := range view.Allowances() {
		a := *stored
		if account, is := strings.CutPrefix(a.Holder, core.AccountHolder); is {
			minutes := view.Rules().Holder(a.Holder).Minutes.Of(a.Resource)
			if minutes < 0 {
				continue
			}
			a.Account, a.Resource, a.Left = account, strings.TrimPrefix(a.Resource, "gres/"), a.Left+60*minutes
		}
		if a.Account != "" {
			list = append(list, wire.FromAllowance(&a))
		}
	}
	return list
}

// awaitBudget waits a few seconds at most until the automation of bankOf has acted on all present events.
func (s *Server) awaitBudget(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	view := s.config.View()
	bank := bankOf(view)
	for next := view.NextEvent(); ctx.Err() == nil; view = s.config.View() {
		if cursor := view.EventCursor(bank); cursor == nil || cursor.Next >= next {
			return
		}
		chans.Await(ctx, view.Changed())
	}
}
