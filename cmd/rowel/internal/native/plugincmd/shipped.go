package plugincmd

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/scripts"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scaffold"
	"github.com/rowelhq/rowel/plugins/luascript"
)

const exitNoModule = "69 a shipped plugin cannot be built"

// IsShipped reports whether a plugin of that name ships with Rowel.
func IsShipped(name string) bool { return slices.Contains(plugin.ShippedNames(), name) }

func shippedList() string { return strings.Join(plugin.ShippedNames(), ", ") }

// FindModule returns the module of a plugin file, a script or a source directory or, if there is no such file, the shipped plugin of that name.
func FindModule(c *cli.Context, name string) ([]byte, error) {
	if scripts.Is(name) {
		return scripts.Bundle(c, name)
	}
	if found := scriptsAt(name); len(found) == 1 && isSource(name) {
		return scripts.Bundle(c, found[0])
	}
	if isSource(name) && isDirectory(name) {
		return buildDirectory(c, name)
	}
	if NamesShipped(name) {
		return shipped.Module(c, name)
	}
	module, err := readModule(name)
	if errors.Is(err, os.ErrNotExist) && !strings.Contains(name, "/") && !strings.HasSuffix(name, ".wasm") {
		return nil, core.Errorf(core.Invalid, "%w; the shipped plugins are %s", err, shippedList())
	}
	return module, err
}

// NamesShipped reports whether an argument is a shipped plugin's name, which no file hides.
func NamesShipped(name string) bool {
	info, err := os.Stat(name)
	return IsShipped(name) && (err != nil || info.IsDir())
}

// FallBackToNative reports whether err is a failed build of the default policy, and warns if so.
func FallBackToNative(c *cli.Context, name string, err error) bool {
	if name != plugin.DefaultPolicy || core.KindOf(err) != core.Unavailable {
		return false
	}
	command.Warn(c.App.ErrWriter, fmt.Sprintf("the default policy runs natively and counts no fuel: %v", err))
	return true
}

// refOrName is pluginRef, but also accepts a source, or a name without a version. See resolveRef.
func refOrName(c *cli.Context) (core.PluginRef, error) {
	if name := c.Args().First(); isSource(name) || (name != "" && !strings.ContainsAny(name, "@.")) {
		return core.PluginRef{Name: name}, nil
	}
	return pluginRef(c)
}

// resolveRef fills in a missing version: the only installed one, or the active one of a shipped plugin. If there is none,
// it installs the shipped plugin. It also replaces a shipped version of an earlier release, which scripts may still name.
func resolveRef(c *cli.Context, client *api.Client, list *api.PluginList, cmd *core.ActivatePlugin) error {
	ref := &cmd.Plugin
	var versions []string
	declared := map[string]bool{} // revisions share one
	for _, installed := range list.Plugins {
		if installed.Name == ref.Name {
			versions = append(versions, installed.Version)
			declared[installed.DeclaredVersion()] = true
		}
	}
	switch active := predecessor(list, cmd); {
	case ref.Version != "":
		if slices.Equal(versions, []string{plugin.ShippedVersion(ref.Name)}) && plugin.Outdated("", *ref) {
			command.Warn(c.App.ErrWriter, fmt.Sprintf("%s is from an earlier release and not installed: using %s", ref, versions[0]))
			ref.Version = versions[0]
		}
	case active != nil && (IsShipped(ref.Name) || len(declared) == 1 || strings.HasPrefix(active.Version, luascript.VersionPrefix)): // else a newer one may be meant
		ref.Version = active.Version
	case len(versions) > 1:
		return command.UsageErrorf("%s: several versions of %s are installed (%s): write %[2]s@VERSION",
			command.Name(c), ref.Name, strings.Join(versions, ", "))
	case len(versions) == 1:
		ref.Version = versions[0]
	case !IsShipped(ref.Name) && isDirectory(ref.Name):
		return fmt.Errorf("%w; for the directory, write ./%s", core.Refuse(core.NotFound, "plugin_not_installed", ref.Name), ref.Name)
	case !IsShipped(ref.Name):
		return core.Refuse(core.NotFound, "plugin_not_installed", ref.Name)
	default:
		installed, err := shipped.Install(c, client, ref.Name)
		if err != nil {
			return err
		}
		*ref = installed.Ref()
	}
	return nil
}

var goVersion = regexp.MustCompile(`go1[\w.-]*`)

// buildModule builds the Go module in dir or, if there is no such directory, writes that script or shipped plugin.
func buildModule(c *cli.Context, dir, file string) (scaffold.Built, error) {
	info, err := os.Stat(dir)
	isDirectory := err == nil && info.IsDir()
	needsNoBuild := IsShipped(dir) || scripts.Is(dir)
	if isDirectory || !needsNoBuild {
		return scaffold.Build(c.Context, dir, file, c.App.ErrWriter)
	}
	module, err := FindModule(c, dir)
	if err != nil {
		return scaffold.Built{}, err
	}
	if file, err = filepath.Abs(file); err == nil {
		err = os.WriteFile(file, module, 0o666)
	}
	if err != nil {
		return scaffold.Built{}, core.Errorf(core.Invalid, "write the plugin: %w", err)
	}
	// Go's linker records its version in the custom section "producers".
	producers := module[bytes.LastIndex(module, []byte("\x09producers"))+1:]
	return scaffold.Built{
		File: file, Bytes: int64(len(module)), SHA256: fmt.Sprintf("%x", sha256.Sum256(module)),
		Go: string(goVersion.Find(producers)),
	}, nil
}
