package automation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

type budgetKey struct{ holder, resource string }

// dueBudgets holds the budgets that an automation has yet to see. A site can have more than fit in one request.
type dueBudgets struct {
	drawn drawnBudgets

	rules *cluster.Rules // of the last request
	keys  map[budgetKey]bool
}

// note adds all budgets on a timer or a reset, those that jobs were charged to, and new and removed ones.
func (d *dueBudgets) note(view *state.View, slot string, request *abi.AutomationRequest) {
	if d.keys == nil {
		d.keys = map[budgetKey]bool{}
	}
	rules, all := view.Rules(), request.Timer
	for _, e := range request.Events {
		all = all || e.Reset != nil
		if e.Job == nil || e.Job.Charge == nil {
			continue
		}
		for _, h := range e.Job.Charge.Holders {
			for resource := range rules.Holder(h.Name).Minutes.Amounts() {
				d.keys[budgetKey{h.Name, resource}] = true
			}
		}
	}
	if !all && rules == d.rules {
		return
	}
	d.rules = rules
	for h := range rules.Budgeted() {
		for resource := range h.Minutes.Amounts() {
			if all || view.Allowance(h.Name, resource) == nil {
				d.keys[budgetKey{h.Name, resource}] = true
			}
		}
	}
	for a := range view.Allowances() {
		if a.Holder != "" && a.Slot == slot && rules.Holder(a.Holder).Minutes.Of(a.Resource) < 0 {
			d.keys[budgetKey{a.Holder, a.Resource}] = true
		}
	}
}

// list returns the next budgets, without those of another automation.
func (d *dueBudgets) list(view *state.View, slot string, now time.Time) (list []abi.Budget) {
	rules, rows := view.Rules(), map[budgetKey]int{}
	inOrder := func(a, b budgetKey) int {
		return cmp.Or(cmp.Compare(a.holder, b.holder), cmp.Compare(a.resource, b.resource))
	}
	for _, key := range slices.SortedFunc(maps.Keys(d.keys), inOrder) {
		if len(list) == abi.MaxBudgets {
			break
		}
		h, stored := rules.Holder(key.holder), view.Allowance(key.holder, key.resource)
		minutes := h.Minutes.Of(key.resource)
		if stored == nil && minutes < 0 || stored != nil && stored.Slot != slot {
			delete(d.keys, key)
			continue
		}
		b := abi.Budget{Holder: plugindata.Holders(h)[0], Resource: key.resource, Seconds: 60 * max(minutes, 0)}
		b.New, b.Removed, b.Left = stored == nil, minutes < 0, b.Seconds+cmp.Or(stored, &core.Allowance{}).Left
		rows[key], list = len(list), append(list, b)
	}
	if len(list) == 0 {
		return nil
	}
	for job := range view.Allocated() {
		for _, a := range d.drawn.of(rules, job.Spec) {
			if row, listed := rows[budgetKey{a.Holder, a.Resource}]; listed {
				list[row].Reserved = min(list[row].Reserved+reservedBy(rules, job, a, now), 1<<60)
			}
		}
	}
	return list
}

// drawnBudgets caches cluster.Rules.BudgetsOf, which each call of an automation needs for every running job.
type drawnBudgets struct {
	rules *cluster.Rules
	byKey map[cluster.Key][]*core.Allowance
}

// maxDrawnKeys bounds the cache.
const maxDrawnKeys = 100_000

// of returns allowances that the caller must not change.
func (d *drawnBudgets) of(rules *cluster.Rules, job *core.JobSpec) []*core.Allowance {
	if rules != d.rules || len(d.byKey) >= maxDrawnKeys {
		d.rules, d.byKey = rules, map[cluster.Key][]*core.Allowance{}
	}
	key := cluster.KeyOf(job)
	budgets, known := d.byKey[key]
	if !known {
		budgets = rules.BudgetsOf(job)
		d.byKey[key] = budgets
	}
	return budgets
}

// reservedBy returns what a running job counts for in a budget. One that has reserved nothing counts for its past.
func reservedBy(rules *cluster.Rules, job *core.Job, a *core.Allowance, now time.Time) int64 {
	if a.Resource == core.ResourceWall || job.Spec.TimeLimit == core.Unlimited {
		minutes := int64(job.Accounted(now) / time.Minute)
		return int64(plugindata.Charge(rules, job).Resources[a.Resource] * float64(60*minutes))
	}
	held := cluster.Held(job.Spec, job.Placements)
	return rules.Draws(job.Spec, &held, a)
}

// seen forgets the budgets of a call that has taken effect.
func (d *dueBudgets) seen(list []abi.Budget) {
	for _, b := range list {
		delete(d.keys, budgetKey{b.Holder.Name, b.Resource})
	}
}
