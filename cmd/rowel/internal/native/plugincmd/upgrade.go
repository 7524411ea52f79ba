package plugincmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/plugin"
)

// pluginUpgradeOutput is the JSON output of plugin upgrade.
type pluginUpgradeOutput struct {
	Upgrades []upgradeOutput `json:"upgrades"` // one for each slot that changed
}

type upgradeOutput struct {
	Slot       string           `json:"slot"`       // slot name, as in plugin list
	From       string           `json:"from"`       // the replaced version
	Activation activationOutput `json:"activation"` // the new activation
}

func pluginUpgradeCommand() *cli.Command {
	return &cli.Command{
		Name:      "upgrade",
		Usage:     "replace shipped plugins of an earlier release",
		ArgsUsage: "NAME...",
		Description: command.Manual(`Installs the version that this rowel ships, and activates it with the same settings wherever an
earlier release's version is active. Where a default or a meaning has changed, it adds the keys that keep the old
behaviour, and prints them. The old version works until the new one has passed its test, and rowel plugin rollback
brings it back. rowel status names the outdated plugins. Shipped modules need no signature.`,
			"rowel plugin upgrade disk", command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 the new version rejects the settings", command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Action: pluginUpgrade,
	}
}

func pluginUpgrade(c *cli.Context) error {
	if c.NArg() == 0 {
		return command.UsageErrorf("%s: name the plugins to upgrade: rowel status lists the outdated ones", command.Name(c))
	}
	for _, name := range c.Args().Slice() {
		if !IsShipped(name) {
			return command.UsageErrorf("%s: %.80q is not a shipped plugin: install and activate its new version, which keeps the settings",
				command.Name(c), name)
		}
	}
	return remote.Do(c, func(client *api.Client) error {
		output := pluginUpgradeOutput{Upgrades: []upgradeOutput{}}
		var text strings.Builder
		for _, name := range c.Args().Slice() {
			upgrades, err := upgrade(c, client, name, &text)
			if err != nil {
				fmt.Fprint(c.App.ErrWriter, text.String())
				return err
			}
			output.Upgrades = append(output.Upgrades, upgrades...)
		}
		return command.Printf(c, output, "%s", text.String())
	})
}

// upgrade replaces the outdated activations of one shipped plugin, and describes each in text.
func upgrade(c *cli.Context, client *api.Client, name string, text *strings.Builder) (upgrades []upgradeOutput, _ error) {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, err
	}
	slots := slices.DeleteFunc(list.Slots, func(s *core.PluginSlot) bool { return s.Active == nil || s.Active.Name != name })
	if len(slots) == 0 {
		return nil, core.Errorf(core.NotFound, "plugin %s is not active: see rowel plugin list", name)
	}
	ref := core.PluginRef{Name: name, Version: plugin.ShippedVersion(name)}
	installed := slices.ContainsFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == ref })
	for _, slot := range slots {
		old := slot.Active
		if !plugin.Outdated(slot.Kind, old.PluginRef) {
			fmt.Fprintf(text, "Not outdated: %s (%s)\n", old.PluginRef, slot.Title())
			continue
		}
		if !installed {
			if _, err := shipped.Install(c, client, name); err != nil {
				return nil, err
			}
			installed = true
		}
		cmd := old.Command("")
		if cmd.Plugin = ref; slot.Kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
			cmd.Partition = slot.Name
		}
		cmd.Config = shipped.KeepBehaviour(c.App.ErrWriter, plugin.ShippedOutline(name).ConfigSchema, old.PluginRef, cmd.Config, shipped.KeysAdded)
		at, _, err := client.ActivatePlugin(c.Context, cmd)
		if err != nil {
			return nil, core.Errorf(core.KindOf(err), "upgrade %s (%s): %w", old.PluginRef, slot.Title(), err)
		}
		warnOfNames(c, client, cmd)
		fmt.Fprintf(text, "Upgraded %s to %s (%s)\n", old.PluginRef, at.Version, slot.Title())
		upgrades = append(upgrades, upgradeOutput{Slot: slot.Name, From: old.Version, Activation: toActivationOutput(at)})
	}
	return upgrades, nil
}
