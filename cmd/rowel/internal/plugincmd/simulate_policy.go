package plugincmd

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/scripts"
	"github.com/rowelhq/rowel/cmd/rowel/internal/shipped"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
	"github.com/rowelhq/rowel/sdk/abi"
)

// policyLoader loads the policies of a simulation.
type policyLoader struct {
	c      *cli.Context
	host   *plugin.Host
	native bool // the default policy has no module
	loaded []*plugin.Plugin
	inputs []string               // that the loaded plugins declare, except the fallback
	found  map[string]foundPolicy // by name, so that all runs use the same module
}

type foundPolicy struct {
	module   []byte
	settings string
}

func newPolicyLoader(c *cli.Context, host *plugin.Host) *policyLoader {
	return &policyLoader{c: c, host: host, found: map[string]foundPolicy{}}
}

// loadAll returns a policy and a fallback for each pair of name and configuration file. A rule in place of a policy
// runs in front of the default one.
func (l *policyLoader) loadAll(policies [][2]string) (configs []simulation.Config, err error) {
	feeds, err := readFeedFlag(l.c)
	if err != nil {
		return nil, err
	}
	configs = make([]simulation.Config, len(policies))
	for i, policy := range policies {
		if configs[i].Operations, err = l.loadOperations(); err != nil {
			return nil, err
		}
		if configs[i].Policy, err = l.load(policy[0], policy[1]); err != nil {
			return nil, err
		}
		var rule []*plugin.Plugin
		if configs[i].Policy.Manifest().Kind == abi.KindGate {
			rule, configs[i].Name = append(rule, configs[i].Policy), configs[i].Policy.Manifest().Name
			l.inputs = append(l.inputs, rule[0].Manifest().Inputs...)
			if configs[i].Policy, err = l.load(plugin.DefaultPolicy, ""); err != nil {
				return nil, err
			}
		}
		if configs[i].Fallback, err = l.load(plugin.DefaultPolicy, ""); err != nil {
			return nil, err
		}
		if configs[i].Gates, err = l.loadFlag(abi.KindGate); err != nil {
			return nil, err
		}
		configs[i].Gates = append(configs[i].Gates, rule...)
		configs[i].Feeds, l.inputs = feeds, append(l.inputs, configs[i].Policy.Manifest().Inputs...)
	}
	for name := range feeds {
		if !abi.DeclaresFeed(l.inputs, name) {
			return nil, core.Errorf(core.Invalid, "unused feed %s: the policies declare the inputs %q", name, l.inputs)
		}
	}
	return configs, nil
}

func (l *policyLoader) close() {
	for _, p := range l.loaded {
		_ = p.Close(context.WithoutCancel(l.c.Context)) // fails only when its context ends
	}
	l.loaded, l.inputs = nil, nil
}

// load loads the named policy and configures it, from the file config if given.
func (l *policyLoader) load(name, config string) (*plugin.Plugin, error) {
	return l.loadKind(abi.KindPolicy, name, config)
}

// loadKind is load for a plugin of any kind.
func (l *policyLoader) loadKind(want, name, config string) (*plugin.Plugin, error) {
	p, settings, err := l.open(name)
	if err != nil {
		return nil, err
	}
	l.loaded = append(l.loaded, p)
	grants, article := plugin.StateGrants(p.Manifest()), "a"
	if want == abi.KindAutomation { // its actions and commands are simulated
		grants, article = p.Manifest().Grants, "an"
	}
	if kind := p.Manifest().Kind; kind != want && (want != abi.KindPolicy || kind != abi.KindGate) {
		return nil, core.Errorf(core.Invalid, "%s is a plugin of kind %s, not %s %s", name, core.PluginKind(kind).Title(), article,
			core.PluginKind(want).Title())
	}
	if config != "" {
		if settings, err = readPluginConfig(config); err != nil {
			return nil, err
		}
	}
	if err := p.Configure(l.c.Context, plugin.Settings{Config: []byte(settings), Grants: grants}); err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	return p, nil
}

func (l *policyLoader) open(name string) (p *plugin.Plugin, settings string, err error) {
	if name == plugin.DefaultPolicy && l.native {
		p, err = l.host.LoadNative(plugin.Limits{})
		return p, "", err
	}
	found, known := l.found[name]
	if !known {
		found.module, found.settings, err = findPolicy(l.c, name)
	}
	if fallBackToNative(l.c, name, err) {
		l.native = true
		return l.open(name)
	}
	if err != nil {
		return nil, "", err
	}
	l.found[name] = found
	if p, err = l.host.Load(l.c.Context, name, found.module, plugin.Limits{}); err != nil {
		return nil, "", core.Errorf(core.Invalid, "%w", err)
	}
	return p, found.settings, nil
}

// findPolicy resolves a name to the default policy, a file, an installed plugin or a shipped one, in that order. For an
// active installed plugin it also returns the configuration.
func findPolicy(c *cli.Context, name string) (module []byte, config string, err error) {
	if name == plugin.DefaultPolicy {
		module, err = shipped.Module(c, name)
		return module, "", err
	}
	if file, err := os.Stat(name); err == nil && !file.IsDir() || strings.HasSuffix(name, ".wasm") || scripts.Is(name) {
		module, err = findModule(c, name)
		return module, "", err
	}
	err = remote.Do(c, func(client *api.Client) error {
		module, config, err = fetchPolicy(c.Context, client, name)
		return err
	})
	kind := core.KindOf(err)
	if !isShipped(name) || kind != core.NotFound && kind != core.Unavailable {
		return module, config, err
	}
	if kind == core.Unavailable {
		command.Warn(c.App.ErrWriter, "no controller is reachable: using the shipped plugin "+name)
	}
	module, err = shipped.Module(c, name)
	return module, "", err
}

// fetchPolicy downloads an installed policy, preferring the active version to the last one listed.
func fetchPolicy(ctx context.Context, client *api.Client, name string) (module []byte, config string, err error) {
	wanted, version, _ := strings.Cut(name, "@")
	list, err := client.Plugin(ctx, wanted, version)
	if err != nil {
		return nil, "", err
	}
	chosen := list.Plugins[len(list.Plugins)-1]
	for _, slot := range list.Slots {
		if a := slot.Active; a == nil || a.Name != wanted || version != "" && a.Version != version {
			continue
		}
		for _, installed := range list.Plugins {
			if installed.Ref() == slot.Active.PluginRef {
				chosen, config = installed, slot.Active.Config
			}
		}
		break
	}
	module, err = client.FetchPlugin(ctx, chosen)
	return module, config, err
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
		plugins, l.inputs = append(plugins, p), append(l.inputs, p.Manifest().Inputs...)
	}
	return plugins, nil
}
