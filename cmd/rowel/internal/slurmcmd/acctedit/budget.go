package acctedit

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
)

// An account's GrpTRESMins is its entry in the configuration of the automation "budget".

type budgetConfig struct {
	Period   string                        `json:"period,omitempty"`
	Accounts map[string]map[string]float64 `json:"accounts,omitempty"`
}

var budgetKeys = map[string]string{"cpu": "cpu_hours", "gres/gpu": "gpu_hours", "billing": "billing_hours"}

var errNoBudget = errors.New(`it requires the automation budget: run "rowel plugin activate budget" (docs/plugins/automations.md)`)

func budgetOf(spec *core.ClusterSpec) (use *core.PluginUse, config budgetConfig) {
	at := slices.IndexFunc(spec.Plugins, func(u core.PluginUse) bool { return u.Name == "budget" })
	if at < 0 || len(spec.Plugins[at].Config) > 0 && json.Unmarshal(spec.Plugins[at].Config, &config) != nil {
		return nil, budgetConfig{}
	}
	return &spec.Plugins[at], config
}

// Budgets returns the minutes of each TRES that accounts may use.
func Budgets(spec *core.ClusterSpec) map[string]map[string]uint64 {
	_, config := budgetOf(spec)
	all := map[string]map[string]uint64{}
	for account, own := range config.Accounts {
		all[account] = map[string]uint64{}
		for resource, key := range budgetKeys {
			if hours, limited := own[key]; limited {
				all[account][resource] = uint64(math.Round(hours * 60))
			}
		}
	}
	return all
}

func (e *Editor) hasBudgets() bool {
	return slices.ContainsFunc(e.spec.Plugins, func(u core.PluginUse) bool { return u.Name == "budget" })
}

func (e *Editor) setBudget(account string, s Setting) error {
	active := e.hasBudgets()
	return s.eachLimit(map[string]string{"GrpCPUMins": "cpu"}[s.Key], func(l limit) error {
		switch {
		case active && budgetKeys[l.resource] != "":
			e.budgets[account] = append(e.budgets[account], l)
		case l.most != nil && !active:
			return errNoBudget
		case l.most != nil:
			return fmt.Errorf("a budget of %.80s is not supported: use cpu, gres/gpu or billing", l.resource)
		}
		return nil
	})
}

// storeBudgets writes the changed budgets to the plugin's configuration.
func (e *Editor) storeBudgets() error {
	if len(e.budgets) == 0 {
		return nil
	}
	e.spec.Plugins = slices.Clone(e.spec.Plugins)
	use, config := budgetOf(e.spec)
	if use == nil {
		return errNoBudget
	}
	if config.Accounts == nil {
		config.Accounts = map[string]map[string]float64{}
	}
	for account, limits := range e.budgets {
		own := config.Accounts[account]
		if own == nil {
			own = map[string]float64{}
		}
		for _, l := range limits {
			if delete(own, budgetKeys[l.resource]); l.most != nil {
				own[budgetKeys[l.resource]] = float64(*l.most) / 60
			}
		}
		if config.Accounts[account] = own; len(own) == 0 {
			delete(config.Accounts, account)
		}
	}
	text, err := json.Marshal(config)
	use.Config = core.CanonicalJSON(text)
	return err
}
