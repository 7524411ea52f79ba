package simulatecmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginsource"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/scripts"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// modules finds each plugin's module once, so that all runs use the same.
type modules struct {
	c       *cli.Context
	host    *plugin.Host
	offline bool

	mu      sync.Mutex          // held by a loader while it loads, and guards the rest
	native  bool                // the default policy has no module
	found   map[any]foundModule // by a flag's value, or by a specification's block
	feeds   map[string][]byte   // of --feed; nil until they are read
	inputs  []string            // that the loaded plugins declare
	skipped map[string]bool     // the automations of a specification that are not replayed
	warned  map[string]bool
}

type foundModule struct {
	module   []byte
	settings string
}

func newModules(c *cli.Context, host *plugin.Host, offline bool) *modules {
	return &modules{c: c, host: host, offline: offline, found: map[any]foundModule{}, skipped: map[string]bool{}, warned: map[string]bool{}}
}

func (m *modules) warnOnce(text string) {
	if !m.warned[text] {
		m.warned[text] = true
		command.Warn(m.c.App.ErrWriter, text)
	}
}

// checkFeeds refuses a --feed that no plugin reads.
func (m *modules) checkFeeds() error {
	for name := range m.feeds {
		if !abi.DeclaresFeed(m.inputs, name) {
			return core.Errorf(core.Invalid, "unused feed %s: the policies declare the inputs %q", name, m.inputs)
		}
	}
	return nil
}

// named returns the module that a flag names.
func (m *modules) named(name string) (found foundModule, err error) {
	found, known := m.found[name]
	switch {
	case known:
		return found, nil
	case m.offline:
		found.module, err = plugincmd.FindModule(m.c, name)
	default:
		found.module, found.settings, err = findPolicy(m.c, name)
	}
	if err == nil {
		m.found[name] = found
	}
	return found, err
}

// used returns the module of a specification's block: from its source, as shipped, or else from the cluster.
func (m *modules) used(block *core.PluginUse, of *side) (found foundModule, err error) {
	found, known := m.found[block]
	if known {
		return found, nil
	}
	use, dir := *block, filepath.Dir(of.Path)
	ref := core.PluginRef{Name: use.Name, Version: use.Version}
	var script *scripts.Script
	switch {
	case isShippedNow(block):
		found.module, err = shipped.Module(m.c, use.Name)
	case of.installed:
		found.module, err = m.fetchInstalled(ref)
	case use.IsScript():
		script, err = scripts.FromSource(&use, dir)
	case scripts.IsExported(&use):
		script, err = scripts.FromExport(&use)
	case use.Source != "":
		var artifact pluginsource.Artifact
		artifact, err = pluginsource.Fetch(m.c.Context, use.Source, dir, use.SHA256)
		found.module = artifact.Module
	case plugin.Outdated("", ref):
		use.Config = shipped.KeepBehaviour(m.c.App.ErrWriter, plugin.ShippedOutline(use.Name).ConfigSchema, ref, use.Config, shipped.KeysAdded)
		found.module, err = shipped.Module(m.c, use.Name)
	default:
		found.module, err = m.fetchInstalled(ref)
	}
	if err == nil && script != nil {
		_, found.module, err = script.Plugin(m.c)
	}
	if err != nil {
		return found, core.Errorf(core.KindOf(err), "%s: plugin %s: %w", of.specName, use.Name, err)
	}
	found.settings = string(use.Config)
	m.found[block] = found
	return found, nil
}

func isShippedNow(use *core.PluginUse) bool {
	return use.Source == "" && use.Version == plugin.ShippedVersion(use.Name)
}

func (m *modules) fetchInstalled(ref core.PluginRef) (module []byte, err error) {
	if err = errors.New("it is not shipped"); !m.offline {
		err = remote.Do(m.c, func(client *api.Client) (err error) {
			module, _, err = fetchPolicy(m.c.Context, client, ref.String())
			return err
		})
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, `%v; give its block source = "FILE"`, err)
	}
	return module, nil
}

// findPolicy resolves a name to the default policy, a file, an installed plugin or a shipped one, in that order. For an
// active installed plugin it also returns the configuration.
func findPolicy(c *cli.Context, name string) (module []byte, config string, err error) {
	if name == plugin.DefaultPolicy {
		module, err = shipped.Module(c, name)
		return module, "", err
	}
	if file, err := os.Stat(name); (err == nil && !file.IsDir()) || strings.HasSuffix(name, ".wasm") || scripts.Is(name) {
		module, err = plugincmd.FindModule(c, name)
		return module, "", err
	}
	err = remote.Do(c, func(client *api.Client) error {
		module, config, err = fetchPolicy(c.Context, client, name)
		return err
	})
	kind := core.KindOf(err)
	if notInstalled := kind == core.NotFound || kind == core.Unavailable; !notInstalled || !plugincmd.IsShipped(name) {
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
		if a := slot.Active; a == nil || a.Name != wanted || (version != "" && a.Version != version) {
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
