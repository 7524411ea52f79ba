package slurmimport

import (
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// maxBudgetHours is the limit of the schema of "budget".
const maxBudgetHours = 1e13

// budgetConfig is the configuration of the automation "budget".
type budgetConfig struct {
	Period   string                        `json:"period"`
	Accounts map[string]map[string]float64 `json:"accounts"`
}

// readBudget takes an account's minutes, by the keys of budgetConfig.
func (im *importer) readBudget(line settings) limits {
	budget := limits{}
	add := func(s *setting, name, text string) {
		key := map[string]string{limitCPUs: "cpu_hours", limitGPUs: "gpu_hours", "billing": "billing_hours"}[name]
		switch minutes, ok := scaled(text); {
		case isUnlimited(text):
		case key == "" || !ok:
			im.note(Restriction, s, "%s=%s is not enforced: a budget is a whole number of minutes of cpu, gres/gpu or billing", name, text)
		default:
			budget[key] = limit{minutes, s}
		}
	}
	if s := im.take(line, "grpcpumins"); s != nil {
		add(s, limitCPUs, s.Value)
	}
	if s := im.take(line, "grptresmins"); s != nil && !isUnlimited(s.Value) {
		for _, item := range split(lower(s)) {
			name, text, _ := strings.Cut(item, "=")
			add(s, name, text)
		}
	}
	return budget
}

// convertBudgets activates "budget" if an account has one.
func (im *importer) convertBudgets() {
	config := budgetConfig{Accounts: map[string]map[string]float64{}}
	var all []*setting
	for _, name := range slices.Sorted(maps.Keys(im.accounts)) {
		for key, l := range im.accounts[name].budget {
			if config.Accounts[name] == nil {
				config.Accounts[name] = map[string]float64{}
			}
			config.Accounts[name][key], all = min(float64(l.most)/60, maxBudgetHours), append(all, l.at)
		}
	}
	if len(all) == 0 {
		return
	}
	config.Period = im.budgetPeriod()
	if !im.useIfSmall(core.PluginUse{Name: "budget", Version: budgetVersion, Grants: []string{"action:allow"}}, config) {
		im.noteAll(Restriction, all, "not enforced: the budgets of %d accounts exceed the size of a plugin's configuration",
			len(config.Accounts))
		return
	}
	im.noteAll(Changed, all, "the automation budget counts from zero, and starts a job only if its whole time limit fits, as with "+
		"AccountingStorageEnforce=safe; it ignores UsageFactor. Jobs need a time limit")
	switch decays := im.spec.Priority.HalfLife != core.Duration(core.MaxTimeLimit); {
	case decays && config.Period == "never":
		im.noteAll(Restriction, all, "usage does not decay as with PriorityDecayHalfLife, so a spent budget stays spent: set the "+
			"period of the plugin budget")
	case decays:
		im.noteAll(Restriction, all, "usage does not decay as with PriorityDecayHalfLife; it is cleared each %s", config.Period)
	}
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
