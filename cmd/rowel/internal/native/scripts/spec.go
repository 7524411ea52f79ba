package scripts

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/plugins/luascript"
)

// FromSource reads the script that a specification's plugin block names, relative to a directory. In the block, it
// replaces the source by the script's files in the configuration.
func FromSource(use *core.PluginUse, dir string) (*Script, error) {
	path := use.Source
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	script, err := Read(path, use.Name)
	if err != nil {
		return nil, err
	}
	config, err := script.AddTo(use.Config)
	use.Source, use.Config = "", core.CanonicalJSON(config)
	return script, err
}

// IsExported reports whether a plugin block is that of a script, as rowel export writes it.
func IsExported(use *core.PluginUse) bool {
	return use.Source == "" && strings.HasPrefix(use.Version, luascript.VersionPrefix)
}

// FromExport loads the script in a block that rowel export wrote. Its main file is the one that declares a plugin.
func FromExport(use *core.PluginUse) (script *Script, err error) {
	var config struct{ Files map[string]string }
	_ = json.Unmarshal(use.Config, &config) // any other configuration has no script
	err = core.Errorf(core.Invalid, "version %s is not installed, and its config has no script: replace the version by source = \"FILE.lua\"", use.Version)
	for _, main := range slices.Sorted(maps.Keys(config.Files)) {
		if script, err = Load(use.Name, main, config.Files); err == nil {
			break
		}
	}
	return script, err
}
