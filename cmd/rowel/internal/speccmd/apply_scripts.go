package speccmd

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/pluginsource"
	"github.com/rowelhq/rowel/cmd/rowel/internal/scripts"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/plugins/luascript"
)

// planScripts makes the modules of the Lua scripts that the cluster lacks. In the specification, it replaces a script's
// source by the version of its module, and by its files in the configuration.
func (p *pluginPlan) planScripts(c *cli.Context, client *api.Client, spec *core.ClusterSpec) error {
	for partition, use := range pluginUses(spec) {
		var script *scripts.Script
		var err error
		switch {
		case use.IsScript():
			script, err = readScript(c, use)
		case use.Source == "" && strings.HasPrefix(use.Version, luascript.VersionPrefix) && p.find(refOf(use)) == nil:
			script, err = exportedScript(use)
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

func readScript(c *cli.Context, use *core.PluginUse) (*scripts.Script, error) {
	path := use.Source
	if !filepath.IsAbs(path) {
		path = filepath.Join(sourceDir(c), path)
	}
	script, err := scripts.Read(path, use.Name)
	if err != nil {
		return nil, err
	}
	config, err := script.AddTo(use.Config)
	use.Source, use.Config = "", core.CanonicalJSON(config)
	return script, err
}

// exportedScript loads the script in a block that rowel export wrote. Its main file is the one that declares a plugin.
func exportedScript(use *core.PluginUse) (script *scripts.Script, err error) {
	var config struct{ Files map[string]string }
	_ = json.Unmarshal(use.Config, &config) // any other configuration has no script
	err = core.Errorf(core.Invalid, "version %s is not installed, and its config has no script: replace the version by source = \"FILE.lua\"", use.Version)
	for _, main := range slices.Sorted(maps.Keys(config.Files)) {
		if script, err = scripts.Load(use.Name, main, config.Files); err == nil {
			break
		}
	}
	return script, err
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
