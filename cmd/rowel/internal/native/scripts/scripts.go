// Package scripts reads the Lua scripts that commands take in place of a plugin's module.
package scripts

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/plugins/luascript"
)

const (
	suffix      = ".lua"
	interpreter = "lua" // the shipped plugin
)

// Is reports whether a path names a script.
func Is(path string) bool { return strings.HasSuffix(path, suffix) }

// Name returns the name of a script's plugin, where none is given.
func Name(path string) string {
	return strings.ReplaceAll(strings.TrimSuffix(filepath.Base(path), suffix), "_", "-")
}

// Script is a script with its modules.
type Script struct {
	*luascript.Script
	name  string
	files map[string]string
}

// Read loads the script at path as the plugin of this name. The error is Invalid.
func Read(path, name string) (*Script, error) {
	files, err := ReadFiles(path)
	if err != nil {
		return nil, err
	}
	return Load(name, filepath.Base(path), files)
}

// Load is Read for files that have been read.
func Load(name, main string, files map[string]string) (*Script, error) {
	loaded, err := luascript.Load(name, main, files)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	if !regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`).MatchString(name) {
		return nil, core.Errorf(core.Invalid, "invalid plugin name %.80q for %s: use at most 63 lower-case letters, digits and '-'", name, main)
	}
	return &Script{loaded, name, files}, nil
}

// ReadFiles returns a Lua file and the modules that it requires, by their paths below its directory.
func ReadFiles(path string) (map[string]string, error) {
	requires := regexp.MustCompile(`\brequire\s*\(?\s*["']([\w-]+(?:[./][\w-]+)*)["']`)
	files := map[string]string{}
	for names := []string{filepath.Base(path)}; len(names) > 0; names = names[1:] {
		if _, seen := files[names[0]]; seen {
			continue
		}
		file := filepath.Join(filepath.Dir(path), names[0])
		content, err := inputfile.ReadSmallText(file)
		switch {
		case len(files) > 0 && errors.Is(err, fs.ErrNotExist): // built in, or an error with a line if it is needed
			continue
		case err != nil:
			return nil, core.Errorf(core.Invalid, "read the script: %w", err)
		}
		text := string(content)
		files[names[0]] = text
		for _, match := range requires.FindAllStringSubmatch(text, -1) {
			names = append(names, strings.ReplaceAll(match[1], ".", "/")+suffix)
		}
	}
	return files, nil
}

// Bundle returns a module that holds the script at path.
func Bundle(c *cli.Context, path string) ([]byte, error) {
	script, err := Read(path, Name(path))
	if err != nil {
		return nil, err
	}
	module, err := shipped.Module(c, interpreter)
	if err != nil {
		return nil, err
	}
	if module, err = script.Bundle(module); err != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", path, err)
	}
	return module, nil
}

// Plugin returns the plugin that runs the script from its configuration, and its module.
func (s *Script) Plugin(c *cli.Context) (ref core.PluginRef, module []byte, err error) {
	if module, err = shipped.Module(c, interpreter); err != nil {
		return ref, nil, err
	}
	ref.Name = s.name
	module, ref.Version, err = s.Module(module)
	return ref, module, err
}

// AddTo returns a configuration, which may be empty, with the script in its key "files".
func (s *Script) AddTo(config []byte) ([]byte, error) {
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(cmp.Or(string(config), "{}")), &members) != nil || members == nil || members["files"] != nil {
		return nil, core.Errorf(core.Invalid, `invalid configuration of the script %s: expected an object without the key "files"; `+
			"a script gets other files by require, or as feeds", s.name)
	}
	members["files"], _ = json.Marshal(s.files) // strings always encode
	merged, err := json.Marshal(members)
	return merged, cmp.Or(err, core.CheckPluginConfigSize(merged))
}
