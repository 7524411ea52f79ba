package speccmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/scripts"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// planScripts makes the modules of the Lua scripts that the cluster lacks. In the specification, it replaces a script's
// source by the version of its module, and by its files in the configuration.
func (p *pluginPlan) planScripts(c *cli.Context, client *api.Client, spec *core.ClusterSpec) error {
	for partition, use := range pluginUses(spec) {
		var script *scripts.Script
		var err error
		switch {
		case use.IsScript():
			script, err = scripts.FromSource(use, sourceDir(c))
		case scripts.IsExported(use) && p.find(refOf(use)) == nil:
			script, err = scripts.FromExport(use)
		default:
			continue
		}
		if err == nil {
			err = p.planScript(c, client, script, use)
		}
		if err != nil {
			return core.Errorf(core.KindOf(err), "plugin %s: %w", use.Name, err)
		}
		if err := p.checkSettings(use.Command(partition), p.find(refOf(use)).SHA256); err != nil {
			return err
		}
	}
	return nil
}

func (p *pluginPlan) planScript(c *cli.Context, client *api.Client, script *scripts.Script, use *core.PluginUse) error {
	ref, module, err := script.Plugin(c)
	use.Version = ref.Version
	if err != nil || p.find(ref) != nil {
		return err
	}
	found, err := client.InspectPlugin(c.Context, module, "")
	if err == nil {
		p.fetched = append(p.fetched, fetched{pluginsource.Artifact{Module: module}, found})
	}
	return err
}
