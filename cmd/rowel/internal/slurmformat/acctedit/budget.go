package acctedit

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

// GrpTRESMins and GrpWall are budgets of the specification. An account can also have one in the configuration of the
// automation "budget", which is the only kind that its first version knows.

const firstBudgetVersion = "0.1.0"

type budgetConfig struct {
	Period   string                        `json:"period,omitempty"`
	Decay    *bool                         `json:"decay,omitempty"`
	Accounts map[string]map[string]float64 `json:"accounts,omitzero"` // even an empty one selects defaults
}

var budgetKeys = map[string]string{"cpu": "cpu_hours", "gres/gpu": "gpu_hours", "billing": "billing_hours"}

var errOldBudget = errors.New(`it requires a newer version of the automation budget: run "rowel plugin upgrade"`)

func budgetOf(spec *core.ClusterSpec) (use *core.PluginUse, config budgetConfig) {
	at := slices.IndexFunc(spec.Plugins, func(u core.PluginUse) bool { return u.Name == core.BudgetPlugin })
	if at < 0 {
		return nil, config
	}
	if json.Unmarshal(spec.Plugins[at].Config, &config) != nil { // it has none
		config = budgetConfig{}
	}
	return &spec.Plugins[at], config
}

// Budgets returns the minutes that each holder may spend; see core.HolderOf.
func Budgets(spec *core.ClusterSpec) map[string]core.Budget {
	all := map[string]core.Budget{}
	add := func(holder string, minutes core.Budget) {
		if minutes != "" {
			all[holder] = minutes
		}
	}
	for i := range spec.QOS {
		add(core.QOSHolder+spec.QOS[i].Name, spec.QOS[i].Limits.Budget)
	}
	for i := range spec.Accounts {
		add(core.AccountHolder+spec.Accounts[i].Name, spec.Accounts[i].Limits.Budget)
	}
	for _, u := range spec.Users {
		for i := range u.Accounts {
			m := &u.Accounts[i]
			add(core.HolderOf(m.Account, u.Name, m.Partition), m.Limits.Budget)
		}
	}
	_, config := budgetOf(spec)
	for account, own := range config.Accounts {
		holder := core.AccountHolder + account
		for resource, key := range budgetKeys {
			hours, limited := own[key]
			if other := all[holder].Of(resource); limited && (other < 0 || minutesOf(hours) < other) {
				all[holder] = all[holder].With(resource, minutesOf(hours))
			}
		}
	}
	return all
}

func minutesOf(hours float64) int64 { return int64(math.Round(hours * 60)) }

// OldBudgets reports whether the active version of the automation knows only the budgets of its configuration.
func (e *Editor) OldBudgets() bool {
	return e.budgetUse != nil && e.budgetUse.Version == firstBudgetVersion
}

// needBudgets notes that a change has no effect without the automation.
func (e *Editor) needBudgets() error {
	if e.OldBudgets() {
		return errOldBudget
	}
	e.ActivatesBudget = e.budgetUse == nil
	return nil
}

// eachAmount parses the minutes of a budget or of its usage. Those of a cleared item are -1.
func eachAmount(limit slurmattr.Limit, value string, use func(resource string, minutes int64) error) error {
	for item, err := range limit.Parse(value) {
		if err != nil {
			return err
		}
		minutes := int64(-1)
		if item.Most != nil {
			minutes = int64(*item.Most)
		}
		if err := use(item.Resource, minutes); err != nil {
			return err
		}
	}
	return nil
}

// setBudget changes a budget. account is empty unless it is an account's.
func (e *Editor) setBudget(account string, to *core.Budget, limit slurmattr.Limit, value string) error {
	return eachAmount(limit, value, func(resource string, minutes int64) error {
		key := budgetKeys[resource]
		hours, configured := e.budgetConfig.Accounts[account][key]
		switch {
		case configured && minutesOf(hours) == minutes && to.Of(resource) < 0:
			return nil
		case account != "" && key != "" && e.OldBudgets() && to.Of(resource) < 0:
			e.configure(account, key, minutes)
			return nil
		case configured:
			e.configure(account, key, -1) // it moves to the specification
		}
		*to = to.With(resource, minutes)
		if minutes < 0 {
			return nil
		}
		return e.needBudgets()
	})
}

// configure sets or, for -1, removes an entry of the automation's configuration.
func (e *Editor) configure(account, key string, minutes int64) {
	if e.budgetConfig.Accounts == nil {
		e.budgetConfig.Accounts = map[string]map[string]float64{}
	}
	all := e.budgetConfig.Accounts
	if all[account] == nil {
		all[account] = map[string]float64{}
	}
	all[account][key], e.reconfigured = float64(minutes)/60, true
	if minutes < 0 {
		delete(all[account], key)
	}
	if len(all[account]) == 0 {
		delete(all, account)
	}
}

// storeBudgets writes the automation's configuration, if that has changed.
func (e *Editor) storeBudgets() error {
	if !e.reconfigured {
		return nil
	}
	e.spec.Plugins = slices.Clone(e.spec.Plugins)
	use, _ := budgetOf(e.spec)
	text, err := json.Marshal(e.budgetConfig)
	use.Config = core.CanonicalJSON(text)
	return err
}

// HasBillingWeights reports whether billed seconds can differ from CPU seconds.
func HasBillingWeights(spec *core.ClusterSpec) bool {
	weighted := func(p core.Partition) bool { return p.Billing != core.Billing{} }
	return spec.Priority.Billing != core.Billing{} || slices.ContainsFunc(spec.Partitions, weighted)
}

// setUsage applies RawUsage, in billed seconds, or GrpTRESRaw, in minutes of each resource.
func (e *Editor) setUsage(reset core.ResetUsage, s Setting) error {
	var err error
	switch seconds, invalid := strconv.ParseUint(s.Value, 10, 53); {
	case s.Key == "GrpTRESRaw":
		err = eachAmount(slurmattr.Limit{Measure: slurmattr.Budget}, s.Value, func(resource string, minutes int64) error {
			reset.Seconds = reset.Seconds.With(resource, min(60*max(minutes, 0), core.MaxAmount))
			return e.needBudgets()
		})
	case invalid != nil:
		return expected("0, or a whole number of billed seconds")
	case seconds > 0 && reset.User == "" && reset.QOS == "":
		return expected("0; set RawUsage of the account's users, or its GrpTRESRaw")
	case seconds > 0:
		reset.Seconds = reset.Seconds.With("billing", int64(seconds))
		if !HasBillingWeights(e.spec) {
			reset.Seconds = reset.Seconds.With("cpu", int64(seconds))
		}
		if reset.QOS != "" {
			err = e.needBudgets()
		}
	case e.OldBudgets():
		e.notef(`RawUsage=0 does not reset the usage of budgets until you run "rowel plugin upgrade"`)
	}
	e.Resets = append(e.Resets, reset)
	return err
}
