package speccmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
)

// fetched is a module from a source. The leader has accepted it, but it is not installed yet.
type fetched struct {
	pluginsource.Artifact
	plugin *core.Plugin
}

// fetchSources gets and checks the plugins that have a source and are not installed. It changes nothing in the cluster.
// In the specification, it adds the module's checksum to each source that is pinned by a manifest's digest.
func (p *pluginPlan) fetchSources(c *cli.Context, client *api.Client, before, spec *core.ClusterSpec) error {
	for partition, use := range pluginUses(spec) {
		if use.Source == "" {
			continue
		}
		for _, old := range pluginUses(before) {
			if use.SHA256 == "" && old.Source == use.Source {
				use.SHA256 = old.SHA256
			}
		}
		if err := p.fetch(c, client, use); err != nil {
			return core.Errorf(core.KindOf(err), "plugin %s: %w", refOf(use), err)
		}
		if err := p.checkSettings(use.Command(partition), use.SHA256); err != nil {
			return err
		}
	}
	return nil
}

func (p *pluginPlan) fetch(c *cli.Context, client *api.Client, use *core.PluginUse) error {
	known := p.find(refOf(use)) != nil
	if known && use.SHA256 != "" {
		return nil
	}
	artifact, err := pluginsource.Fetch(c.Context, use.Source, sourceDir(c), use.SHA256)
	if err != nil {
		return err
	}
	use.SHA256 = artifact.SHA256()
	if known {
		return nil
	}
	found, err := client.InspectPlugin(c.Context, artifact.Module, artifact.Signature)
	switch {
	case err != nil:
		return err
	case found.Ref() != refOf(use):
		return core.Errorf(core.Invalid, "its source contains %s: correct the block's name or version", found.Ref())
	}
	p.fetched = append(p.fetched, fetched{artifact, found})
	return nil
}

// checkSettings makes those of the leader's checks that it can make only once the plugin is installed, except the trial.
func (p *pluginPlan) checkSettings(cmd core.ActivatePlugin, pin string) error {
	found := p.find(cmd.Plugin)
	if found.SHA256 != pin {
		return core.Refuse(core.Conflict, "plugin_pin_mismatch", cmd.Plugin, found.SHA256, pin)
	}
	if err := cmd.Fits(found); err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(found.Grants), func(grant string) bool { return slices.Contains(cmd.Grants, grant) })
	if len(missing) > 0 {
		return core.Errorf(core.Invalid, "missing grants for plugin %s: add %s to its grants", cmd.Plugin, strings.Join(missing, ", "))
	}
	if err := plugin.ValidateConfig(found.ConfigSchema, []byte(cmd.Config)); err != nil {
		return core.Errorf(core.Invalid, "plugin %s: %w", cmd.Plugin, err)
	}
	return nil
}

// sourceDir returns the directory of the specification's file, or the working directory if it comes from a pipe.
func sourceDir(c *cli.Context) string {
	path := c.Args().First()
	if info, err := os.Stat(path); path == "-" || strings.HasPrefix(path, "/dev/std") || err != nil || !info.Mode().IsRegular() {
		return "."
	}
	return filepath.Dir(path)
}

// installFetched installs the fetched modules. It returns those that were new, also with an error.
func (p *pluginPlan) installFetched(c *cli.Context, client *api.Client) (added []core.PluginRef, _ error) {
	for _, f := range p.fetched {
		installed, duplicate, err := client.InstallPlugin(c.Context, f.Module, f.plugin.SHA256, f.Signature, nil)
		if err != nil {
			return added, core.Errorf(core.KindOf(err), "plugin %s: %w", f.plugin.Ref(), err)
		}
		if !duplicate {
			added = append(added, installed.Ref())
		}
		fmt.Fprintf(c.App.ErrWriter, "Installed the plugin %s\n", installed.Ref())
	}
	return added, nil
}

// removeAgain uninstalls the plugins of a specification that was refused, so that a corrected module can keep its version.
func removeAgain(c *cli.Context, client *api.Client, added []core.PluginRef, refusal error) {
	if kind := core.KindOf(refusal); kind == core.Unknown || kind == core.Unavailable {
		return
	}
	for _, ref := range added {
		if err := client.RemovePlugin(c.Context, ref); err != nil {
			command.Warn(c.App.ErrWriter, fmt.Sprintf("warning: plugin %s stays installed: %v", ref, err))
		} else {
			fmt.Fprintf(c.App.ErrWriter, "Removed the plugin %s again\n", ref)
		}
	}
}
