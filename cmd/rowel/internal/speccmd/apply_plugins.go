package speccmd

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/shipped"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/plugin"
)

// missingShipped returns the shipped plugins that must be installed for a specification. In the specification, it
// replaces each version that an earlier release shipped and that the cluster lacks by the one shipped now.
func missingShipped(c *cli.Context, client *api.Client, spec *core.ClusterSpec) (names []string, _ error) {
	lists := [][]core.PluginUse{spec.Plugins}
	for _, p := range spec.Partitions {
		lists = append(lists, p.Plugins)
	}
	if !slices.ContainsFunc(slices.Concat(lists...), func(u core.PluginUse) bool { return plugin.ShippedVersion(u.Name) != "" }) {
		return nil, nil
	}
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, err
	}
	lacks := func(ref core.PluginRef) bool {
		return !slices.ContainsFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == ref })
	}
	for _, uses := range lists {
		for i, use := range uses {
			ref, current := core.PluginRef{Name: use.Name, Version: use.Version}, plugin.ShippedVersion(use.Name)
			if lacks(ref) && plugin.Outdated("", ref) {
				command.Warn(c.App.ErrWriter, fmt.Sprintf("%s is from an earlier release and not installed: using %s", ref, current))
				uses[i].Version, ref.Version = current, current
			}
			if ref.Version == current && lacks(ref) && !slices.Contains(names, ref.Name) {
				names = append(names, ref.Name)
			}
		}
	}
	slices.Sort(names)
	return names, nil
}

// withoutPlugins returns a copy that the leader can check before the named plugins are installed.
func withoutPlugins(spec *core.ClusterSpec, names []string) *core.ClusterSpec {
	without := func(uses []core.PluginUse) []core.PluginUse {
		return slices.DeleteFunc(slices.Clone(uses), func(u core.PluginUse) bool { return slices.Contains(names, u.Name) })
	}
	rest := *spec
	rest.Plugins, rest.Partitions = without(spec.Plugins), slices.Clone(spec.Partitions)
	for i := range rest.Partitions {
		rest.Partitions[i].Plugins = without(rest.Partitions[i].Plugins)
	}
	return &rest
}

func installShipped(c *cli.Context, client *api.Client, names []string) error {
	for _, name := range names {
		module, err := shipped.Module(c, name)
		if err != nil {
			return err
		}
		installed, _, err := client.InstallPlugin(c.Context, module, "", "", func(int) {})
		if err != nil {
			return err
		}
		fmt.Fprintf(c.App.ErrWriter, "Installed the shipped plugin %s\n", installed.Ref())
	}
	return nil
}
