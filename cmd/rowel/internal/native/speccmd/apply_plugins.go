package speccmd

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginnames"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
)

// pluginPlan holds what must be installed for a specification.
type pluginPlan struct {
	installed []*core.Plugin
	fetched   []fetched
	shipped   []string // names, sorted
}

// pluginUses yields each plugin block with its partition, which is empty outside one.
func pluginUses(spec *core.ClusterSpec) iter.Seq2[string, *core.PluginUse] {
	return func(yield func(string, *core.PluginUse) bool) {
		for _, partition := range slices.Concat([]core.Partition{{Plugins: spec.Plugins}}, spec.Partitions) {
			for i := range partition.Plugins {
				if !yield(partition.Name, &partition.Plugins[i]) {
					return
				}
			}
		}
	}
}

// changedPlugins returns the names of the cluster's plugins whose block is new or differs.
func changedPlugins(before, spec *core.ClusterSpec) (names []string) {
	for _, use := range spec.Plugins {
		isSame := func(old core.PluginUse) bool {
			return refOf(&old) == refOf(&use) && old.Routine == use.Routine &&
				slices.Equal(old.Grants, use.Grants) && bytes.Equal(old.Config, use.Config)
		}
		if !slices.ContainsFunc(before.Plugins, isSame) {
			names = append(names, use.Name)
		}
	}
	return names
}

func refOf(use *core.PluginUse) core.PluginRef {
	return core.PluginRef{Name: use.Name, Version: use.Version}
}

// planPlugins finds the plugins of a specification that the cluster lacks. In the specification, it replaces each
// version that an earlier release shipped and that the cluster lacks by the one shipped now.
func planPlugins(c *cli.Context, client *api.Client, before, spec *core.ClusterSpec) (*pluginPlan, error) {
	p := &pluginPlan{}
	for range pluginUses(spec) { // only if there is one
		list, err := client.Plugins(c.Context)
		if err != nil {
			return nil, err
		}
		p.installed = list.Plugins
		break
	}
	if err := p.planScripts(c, client, spec); err != nil {
		return nil, err
	}
	if err := p.fetchSources(c, client, before, spec); err != nil {
		return nil, err
	}
	for _, use := range pluginUses(spec) {
		current, schema := plugin.ShippedVersion(use.Name), plugin.ShippedOutline(use.Name).ConfigSchema
		if at := slices.IndexFunc(before.Plugins, func(u core.PluginUse) bool { return u.Name == use.Name }); at >= 0 && use.Version == current {
			shipped.KeepBehaviour(c.App.ErrWriter, schema, refOf(&before.Plugins[at]), use.Config, "add that to its config to keep it")
		}
		if p.find(refOf(use)) == nil && use.SHA256 == "" && plugin.Outdated("", refOf(use)) {
			command.Warn(c.App.ErrWriter, fmt.Sprintf("%s is from an earlier release and not installed: using %s", refOf(use), current))
			use.Config = shipped.KeepBehaviour(c.App.ErrWriter, schema, refOf(use), use.Config, shipped.KeysAdded)
			use.Version = current
		}
		if use.Version == current && p.find(refOf(use)) == nil && !slices.Contains(p.shipped, use.Name) {
			p.shipped = append(p.shipped, use.Name)
		}
	}
	slices.Sort(p.shipped)
	return p, nil
}

// find returns an installed or fetched plugin, or nil.
func (p *pluginPlan) find(ref core.PluginRef) *core.Plugin {
	known := slices.Clone(p.installed)
	for _, f := range p.fetched {
		known = append(known, f.plugin)
	}
	if at := slices.IndexFunc(known, func(k *core.Plugin) bool { return k.Ref() == ref }); at >= 0 {
		return known[at]
	}
	return nil
}

// withoutMissing returns a copy that the leader can check before anything is installed.
func (p *pluginPlan) withoutMissing(spec *core.ClusterSpec) *core.ClusterSpec {
	without := func(uses []core.PluginUse) []core.PluginUse {
		return slices.DeleteFunc(slices.Clone(uses), func(u core.PluginUse) bool {
			return slices.Contains(p.shipped, u.Name) || slices.ContainsFunc(p.fetched, func(f fetched) bool { return f.plugin.Ref() == refOf(&u) })
		})
	}
	rest := *spec
	rest.Plugins, rest.Partitions = without(spec.Plugins), slices.Clone(spec.Partitions)
	for i := range rest.Partitions {
		rest.Partitions[i].Plugins = without(rest.Partitions[i].Plugins)
	}
	return &rest
}

// announce names what a confirmation would install.
func (p *pluginPlan) announce(c *cli.Context) {
	if len(p.shipped) > 0 {
		command.Warn(c.App.ErrWriter, "shipped plugins to install; their settings are validated on installation: "+
			strings.Join(p.shipped, ", "))
	}
	for _, f := range p.fetched {
		command.Warn(c.App.ErrWriter, fmt.Sprintf("%s %s to install; it is tried on installation", f.plugin.Kind.Title(), f.plugin.Ref()))
	}
}

// warnOfUncountedBudgets says how to activate the automation that a specification's budgets lack.
func warnOfUncountedBudgets(c *cli.Context, spec *core.ClusterSpec) {
	counts := func(use core.PluginUse) bool { return slices.Contains(use.Grants, "action:"+core.ActionAllow) }
	if !slices.ContainsFunc(spec.Plugins, counts) && len(acctedit.Budgets(spec)) > 0 {
		command.Warn(c.App.ErrWriter, fmt.Sprintf(`jobs under a budget will wait until the automation budget counts their usage: `+
			`add a block plugin "budget" with version = %q and grants = ["action:allow"]`, plugin.ShippedVersion(core.BudgetPlugin)))
	}
}

// warnOfNames reports the unknown names in the configurations of the plugins that a filter selects.
func (p *pluginPlan) warnOfNames(c *cli.Context, client *api.Client, spec *core.ClusterSpec, selects func(name string) bool) {
	var uses []pluginnames.Use
	var checks []string
	for partition, use := range pluginUses(spec) {
		found := p.find(refOf(use))
		if found == nil {
			found = new(plugin.ShippedOutline(use.Name))
		}
		if found.Kind == core.PluginCheck {
			checks = append(checks, use.Name)
		}
		if selects(use.Name) {
			uses = append(uses, pluginnames.Use{ActivatePlugin: use.Command(partition), Schema: found.ConfigSchema})
		}
	}
	pluginnames.Warn(c, client, spec, checks, uses...)
}

// replaceSpec installs the missing plugins, and applies the specification.
func (p *pluginPlan) replaceSpec(c *cli.Context, client *api.Client, spec *core.ClusterSpec, seen uint64) (replaced core.SpecReplaced, _ error) {
	for _, name := range p.shipped {
		installed, err := shipped.Install(c, client, name)
		if err != nil {
			return replaced, err
		}
		p.installed = append(p.installed, installed)
	}
	p.warnOfNames(c, client, spec, func(name string) bool { // their schemas are known only now
		return slices.Contains(p.shipped, name) && plugin.ShippedOutline(name).ConfigSchema == "" &&
			plugin.ShippedOutline(name).Kind == core.PluginPolicy
	})
	added, err := p.installFetched(c, client)
	if err == nil {
		replaced, err = client.ReplaceSpec(c.Context, spec, seen, false)
	}
	if err != nil {
		removeAgain(c, client, added, err)
	}
	return replaced, err
}
