package slurmimport

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// readBudget takes the GrpTRESMins and GrpWall of an association or a QOS.
func (im *importer) readBudget(line settings) (budget core.Budget) {
	add := func(s *setting, resource, text string) {
		minutes, ok := scaled(text)
		if mib, err := notation.ParseMemory(text); resource == "mem" {
			minutes, ok = mib, err == nil
		}
		switch next := budget.With(resource, int64(min(minutes, core.MaxAmount))); {
		case isUnlimited(text):
		case !ok || next.Validate() != nil:
			im.note(Restriction, s, "%s=%s is not enforced: a budget is a whole number of minutes of cpu, mem, node, billing, "+
				"a generic resource or a license", resource, text)
		default:
			budget, im.firstBudget = next, cmp.Or(im.firstBudget, s)
		}
	}
	if s := im.take(line, "grpcpumins"); s != nil {
		add(s, "cpu", s.Value)
	}
	if s := im.take(line, "grptresmins"); s != nil && !isUnlimited(s.Value) {
		for _, item := range split(s.Value) {
			name, text, _ := strings.Cut(item, "=")
			kind, own, _ := strings.Cut(name, ":")
			add(s, strings.TrimSuffix(strings.ToLower(kind)+":"+own, ":"), text)
		}
	}
	if s := im.take(line, "grpwall"); s != nil && !isUnlimited(s.Value) {
		text := s.Value
		if strings.ContainsAny(text, ":-") {
			text = strconv.FormatInt(int64(time.Duration(im.minutes(s))/time.Minute), 10)
		}
		add(s, core.ResourceWall, text)
	}
	return budget
}

// convertBudgets activates "budget" if anything has one, or if Slurm's usage can be imported.
func (im *importer) convertBudgets() {
	if im.firstBudget == nil && (im.Live == nil || im.Dump == "") {
		return
	}
	im.use(core.PluginUse{Name: core.BudgetPlugin, Version: budgetVersion, Grants: []string{"action:allow"}},
		map[string]string{"period": im.budgetPeriod()})
	if im.Live != nil {
		if im.firstBudget != nil {
			im.note(Changed, im.firstBudget, "under this and all other budgets, a job starts only if its whole time limit fits, "+
				"as with AccountingStorageEnforce=safe")
		}
		return
	}
	im.note(Changed, im.firstBudget, "this and all other budgets count from zero, until \"sacctmgr modify ... set GrpTRESRaw=\" gives "+
		"them their usage. A job starts only if its whole time limit fits, as with AccountingStorageEnforce=safe")
}

func (im *importer) budgetPeriod() string {
	s := im.take(im.global, "priorityusageresetperiod")
	period := map[string]string{
		"daily": "day", "weekly": "week", "monthly": "month", "quarterly": "quarter", "yearly": "year",
	}[lower(s)]
	switch {
	case period != "":
		im.note(Changed, s, "clears only budgets, not fair-share usage; periods begin at midnight UTC, and weeks on Monday")
		return period
	case s != nil && lower(s) != "none":
		im.note(Changed, s, "imported as NONE: budgets are never cleared")
	}
	return "never"
}
