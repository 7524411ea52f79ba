package speccmd

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/shipped"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/plugin"
)

// missingShipped returns the shipped plugins that a specification names and of which the cluster has no version.
func missingShipped(c *cli.Context, client *api.Client, spec *core.ClusterSpec) ([]string, error) {
	uses := slices.Clone(spec.Plugins)
	for _, p := range spec.Partitions {
		uses = append(uses, p.Plugins...)
	}
	names := slices.DeleteFunc(plugin.ShippedNames(), func(name string) bool {
		return !slices.ContainsFunc(uses, func(use core.PluginUse) bool { return use.Name == name })
	})
	if len(names) == 0 {
		return nil, nil
	}
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, err
	}
	for _, installed := range list.Plugins {
		names = slices.DeleteFunc(names, func(name string) bool { return name == installed.Name })
	}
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
