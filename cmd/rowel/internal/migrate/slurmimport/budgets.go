package slurmimport

import (
	"github.com/rowelhq/rowel/core"
)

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
