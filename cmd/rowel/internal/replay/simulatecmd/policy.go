package simulatecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
	"github.com/rowelhq/rowel/sdk/abi"
)

// policyLoader loads the plugins of one run.
type policyLoader struct {
	*modules
	loaded  []*plugin.Plugin
	details map[*plugin.Plugin]loadedPlugin
}

// simulationLimits leave it to the fuel to end a call, so that a busy machine changes no result.
var simulationLimits = plugin.Limits{Deadline: time.Minute}

func (m *modules) newLoader() *policyLoader {
	return &policyLoader{modules: m, details: map[*plugin.Plugin]loadedPlugin{}}
}

func (l *policyLoader) close() {
	for _, p := range l.loaded {
		_ = p.Close(context.WithoutCancel(l.c.Context)) // fails only when its context ends
	}
	l.loaded = nil
}

// configOf returns a side with the plugins of its specification and of the flags. A flag's policy replaces all those of
// the specification, and its rule one of the same name.
func (l *policyLoader) configOf(of *side) (config simulation.Config, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	config = simulation.Config{Nodes: of.Nodes, Identities: of.Identities, Spec: of.Spec, Feeds: map[string][]byte{}}
	if l.feeds == nil {
		if l.feeds, err = plugincmd.ReadFeedFlag(l.c); err != nil {
			return config, err
		}
	}
	maps.Copy(config.Feeds, of.Feeds)
	maps.Copy(config.Feeds, l.feeds)
	if config.Operations, err = l.loadOperations(); err != nil {
		return config, err
	}
	if config.Gates, err = l.loadFlag(abi.KindGate); err != nil {
		return config, err
	}
	if of.policy != "" {
		given, err := l.loadKind(abi.KindPolicy, of.policy, of.config)
		if err != nil {
			return config, err
		}
		if config.Policy = given; given.Manifest().Kind == abi.KindGate {
			config.Policy, config.Gates, config.Name = nil, append(config.Gates, given), given.Manifest().Name
		}
	}
	if err := l.addUsed(&config, of); err != nil {
		return config, err
	}
	if config.Policy == nil {
		config.Policy, err = l.loadDefault(of, "")
	}
	if err == nil {
		config.Fallback, err = l.loadDefault(of, "")
	}
	if err == nil && of.pace != nil {
		err = l.addPace(&config, of)
	}
	return config, err
}

// addPace gives a configuration Slurm's timing. Slurm's backfill also reserves nodes for each job that it considers.
func (l *policyLoader) addPace(config *simulation.Config, of *side) (err error) {
	config.Pace = new(*of.pace)
	if config.Pace.Between, err = l.loadDefault(of, `{"backfill": "none"}`); err != nil {
		return err
	}
	if of.pace.Interval == 0 || !plugin.HasDirect(config.Policy.Manifest().Name) {
		return nil
	}
	settings, keys := l.details[config.Policy].settings, map[string]any{}
	if len(settings.Config) > 0 {
		if err := json.Unmarshal(settings.Config, &keys); err != nil {
			return err
		}
	}
	keys["backfill"] = "conservative"
	if settings.Config, err = json.Marshal(keys); err != nil {
		return err
	}
	return l.configure(config.Policy, settings)
}

func (l *policyLoader) configure(p *plugin.Plugin, settings plugin.Settings) error {
	l.details[p] = loadedPlugin{checksum: l.details[p].checksum, settings: settings}
	return p.Configure(l.c.Context, settings)
}

// loadDefault loads the default policy with the given configuration.
func (l *policyLoader) loadDefault(of *side, config string) (p *plugin.Plugin, err error) {
	if of.direct {
		p, err = l.loadDirect(plugin.DefaultPolicy)
	} else {
		p, _, err = l.open(plugin.DefaultPolicy)
	}
	if err != nil {
		return nil, err
	}
	return p, l.configure(p, plugin.Settings{Config: []byte(config)})
}

// addUsed loads the plugins of a specification that decide starts, unless the flags have replaced them.
func (l *policyLoader) addUsed(config *simulation.Config, of *side) error {
	if of.Spec == nil {
		return nil
	}
	ownPolicy, rules := config.Policy == nil, []*plugin.Plugin(nil)
	for i := range of.Spec.Plugins {
		p, err := l.loadUsed(&of.Spec.Plugins[i], of, config)
		if p == nil {
			if err != nil {
				return err
			}
			continue
		}
		switch m := p.Manifest(); m.Kind {
		case abi.KindPolicy:
			config.Policy = cmp.Or(config.Policy, p)
		case abi.KindGate:
			rules = append(rules, p)
		case abi.KindAdmission:
			config.Admissions = append(config.Admissions, p)
		case abi.KindAutomation:
			config.Automations = append(config.Automations, p)
		}
	}
	config.Gates, config.PartitionPolicies = append(rules, config.Gates...), map[string]*plugin.Plugin{}
	for _, partition := range of.Spec.Partitions {
		if ownPolicy && len(partition.Plugins) > 0 {
			p, err := l.loadUsed(&partition.Plugins[0], of, config)
			if err != nil {
				return err
			}
			config.PartitionPolicies[partition.Name] = p
		}
	}
	return nil
}

// loadUsed loads the plugin of a block. It returns nil for a health check, for a plugin that the flags have loaded, and for an
// automation that sets no budgets.
func (l *policyLoader) loadUsed(use *core.PluginUse, of *side, config *simulation.Config) (*plugin.Plugin, error) {
	kind := plugin.ShippedOutline(use.Name).Kind
	named := func(m interface{ Manifest() abi.Manifest }) bool { return m.Manifest().Name == use.Name }
	replaced := slices.ContainsFunc(config.Gates, func(p *plugin.Plugin) bool { return named(p) }) ||
		(config.Operations != nil && slices.ContainsFunc(config.Operations.Automations, func(a simulation.Automation) bool { return named(a) }))
	acts := slices.ContainsFunc(use.Grants, func(grant string) bool { return strings.HasPrefix(grant, abi.GrantActionPrefix) })
	setsBudgets := slices.Contains(use.Grants, abi.GrantActionPrefix+abi.ActionAllow)
	switch {
	case replaced, kind == core.PluginCheck, kind == core.PluginPolicy && of.policy != "" && config.Name == "":
		return nil, nil
	case use.Name == core.BudgetPlugin && !cluster.New(of.Spec).HasBudgets() && !strings.Contains(string(use.Config), `"accounts"`):
		return nil, nil
	case (acts || kind == core.PluginAutomation) && !setsBudgets:
		l.skipped[use.Name] = true
		return nil, nil
	}
	p, given, err := l.openUsed(use, of)
	if err != nil {
		return nil, err
	}
	if kind := p.Manifest().Kind; kind == abi.KindCheck || (kind == abi.KindAutomation && !setsBudgets) {
		return nil, nil
	}
	settings := plugin.Settings{Config: []byte(given), Grants: use.Grants, OnFailure: use.OnFailure}
	if err := l.configure(p, settings); err != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", of.specName, err)
	}
	return p, nil
}

func (l *policyLoader) openUsed(use *core.PluginUse, of *side) (p *plugin.Plugin, settings string, err error) {
	if of.direct && isShippedNow(use) && plugin.HasDirect(use.Name) {
		p, err = l.loadDirect(use.Name)
		return p, string(use.Config), err
	}
	found, err := l.used(use, of)
	if err == nil {
		p, err = l.load(use.Name, found.module)
	}
	return p, found.settings, err
}

// loadKind loads the plugin that a flag names and configures it, from the file config if given. A rule passes for a policy.
func (l *policyLoader) loadKind(want, name, config string) (*plugin.Plugin, error) {
	p, settings, err := l.open(name)
	if err != nil {
		return nil, err
	}
	grants, article := plugin.StateGrants(p.Manifest()), "a"
	if want == abi.KindAutomation { // its actions and commands are simulated
		grants, article = p.Manifest().Grants, "an"
	}
	if kind := p.Manifest().Kind; kind != want && (want != abi.KindPolicy || kind != abi.KindGate) {
		return nil, core.Errorf(core.Invalid, "%s is a plugin of kind %s, not %s %s", name, core.PluginKind(kind).Title(), article,
			core.PluginKind(want).Title())
	}
	if config != "" {
		if settings, err = plugincmd.ReadPluginConfig(config); err != nil {
			return nil, err
		}
	}
	if err := l.configure(p, plugin.Settings{Config: []byte(settings), Grants: grants}); err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	return p, nil
}

func (l *policyLoader) open(name string) (p *plugin.Plugin, settings string, err error) {
	if l.offline && plugincmd.NamesShipped(name) && plugin.HasDirect(name) {
		p, err = l.loadDirect(name)
		return p, "", err
	}
	if name == plugin.DefaultPolicy && l.native {
		p, err = l.host.LoadNative(simulationLimits)
		return p, "", err
	}
	found, err := l.named(name)
	if plugincmd.FallBackToNative(l.c, name, err) {
		l.native = true
		return l.open(name)
	}
	if err == nil {
		p, err = l.load(name, found.module)
	}
	return p, found.settings, err
}

func (l *policyLoader) load(name string, module []byte) (*plugin.Plugin, error) {
	p, err := l.host.Load(l.c.Context, name, module, simulationLimits)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	l.keep(p)
	l.details[p] = loadedPlugin{checksum: checksumOf(module)}
	return p, nil
}

func (l *policyLoader) loadDirect(name string) (*plugin.Plugin, error) {
	p, err := l.host.LoadDirect(name)
	if err == nil {
		l.keep(p)
	}
	return p, err
}

func (l *policyLoader) keep(p *plugin.Plugin) {
	l.loaded = append(l.loaded, p)
	l.inputs = slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.inputs, p.Manifest().Inputs))))
}

// loadFlag loads the plugins of --rule or --automation, each of which is named after its kind.
func (l *policyLoader) loadFlag(kind string) (plugins []*plugin.Plugin, _ error) {
	flag := core.PluginKind(kind).Title()
	values := l.c.StringSlice(flag)
	if flag != kind {
		values = slices.Concat(l.c.StringSlice(kind), values)
	}
	for _, value := range values {
		name, config, _ := strings.Cut(value, "=")
		p, err := l.loadKind(kind, name, config)
		if err != nil {
			return nil, err
		}
		name = p.Manifest().Name
		if slices.ContainsFunc(plugins, func(other *plugin.Plugin) bool { return other.Manifest().Name == name }) {
			return nil, command.UsageErrorf("%s: duplicate --%s %s: give each plugin once", command.Name(l.c), flag, name)
		}
		plugins = append(plugins, p)
	}
	return plugins, nil
}
