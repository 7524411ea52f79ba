package plugincmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginnames"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

// pluginActivateOutput is the JSON output of plugin activate and plugin shadow.
type pluginActivateOutput struct {
	Activation activationOutput `json:"activation"` // the current activation
	Unchanged  bool             `json:"unchanged"`  // already active with these settings
}

func pluginActivateCommand() *cli.Command {
	return &cli.Command{
		Name:      "activate",
		Usage:     "activate a plugin, from its source or by its name",
		ArgsUsage: "./DIR|FILE.lua|FILE.wasm|NAME[@VERSION]",
		Description: command.Manual(`A path with a slash, a script or a module is built and installed first. After an edit, repeat the
command: it needs no new version. Any other word is the name of an installed or shipped plugin.
The leader loads and configures the plugin, and tests it on the current jobs and
nodes. If the test fails, nothing changes. Otherwise a policy takes effect in the next cycle, and a health check
runs on every node within seconds. The command waits up to 20 s for its first results, and warns of the nodes that fail it or
lack a command. The activation survives failovers; rowel plugin rollback undoes it.
If the plugin is active, in any version, it keeps each setting that no option replaces or clears.
@VERSION can be omitted if only one is installed. For a shipped plugin it defaults to the active one; if none is
installed, it is installed first. Names in the configuration that match nothing in the cluster cause a warning.`,
			`rowel plugin activate ./patience
			rowel plugin activate mypolicy@1.0.0
			rowel plugin activate disk --interval 30s --fail-after 2
			rowel plugin activate backfill@1.1.0 --config backfill.json --partition main`,
			command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 the build fails, the configuration file is missing, or the plugin rejects it", command.ExitUnavailable),
		Flags: remote.Flags(append(settingFlags(),
			&cli.StringFlag{
				Name: "partition", Aliases: []string{"p"},
				Usage: "`NAME` partition of a policy, or comma-separated partitions of a health check (default: all)",
			},
			&cli.IntFlag{
				Name:  "position",
				Usage: "`N` place in the call order of its kind, from 1; not for policies (default: unchanged, or last)",
			},
			&cli.StringFlag{
				Name:  "when",
				Usage: "`idle` run the health check with exclusive use of an idle node (default: at any time)",
			},
			&cli.UintFlag{
				Name:  "max-unavailable",
				Usage: "`N` nodes that a health check with --when idle may occupy at once (default: 1)",
			},
			command.JSONFlag(),
		)...),
		Before: command.Args(1, 1),
		Action: pluginActivate,
	}
}

func pluginActivate(c *cli.Context) error {
	if c.IsSet("position") && c.Int("position") < 1 {
		return command.UsageErrorf("%s: --position must be 1 or more", command.Name(c))
	}
	cmd, err := readSettings(c)
	if err != nil {
		return err
	}
	cmd.Partition, cmd.Position = c.String("partition"), uint32(c.Int("position"))
	return remote.Do(c, func(client *api.Client) error {
		at, unchanged, err := activate(c, client, cmd)
		if err != nil {
			return err
		}
		verb := "Already active:"
		if !unchanged {
			verb = "Activated"
			pluginnames.WarnOfEffects(c, client, at.Name)
		}
		output := pluginActivateOutput{Activation: toActivationOutput(at), Unchanged: unchanged}
		return command.Printf(c, output, "%s %s\n", verb, titleOf(at.PluginRef, at.Config))
	})
}

// activate completes a command with a version and with the settings to keep, and sends it.
func activate(c *cli.Context, client *api.Client, cmd core.ActivatePlugin) (*core.Activation, bool, error) {
	if path := c.Args().First(); isSource(path) {
		if err := useSource(c, client, path, &cmd); err != nil {
			return nil, false, err
		}
	}
	list, err := client.Plugins(c.Context)
	if err != nil {
		return nil, false, err
	}
	writtenFor := cmd.Plugin // the version whose meaning the configuration has
	if old := predecessor(list, &cmd); old != nil && !c.IsSet("config") && !slices.Contains(cleared(c), "config") && !slices.Contains(cleared(c), "all") {
		writtenFor = old.PluginRef
	}
	if err := resolveRef(c, client, list, &cmd); err != nil {
		return nil, false, err
	}
	if err := checkNameIsFree(list, &cmd); err != nil {
		return nil, false, err
	}
	kept, err := keepSettings(c, list, &cmd)
	if err != nil {
		return nil, false, err
	}
	if at := slices.IndexFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == cmd.Plugin }); at >= 0 {
		cmd.Config = shipped.KeepBehaviour(c.App.ErrWriter, list.Plugins[at].ConfigSchema, writtenFor, cmd.Config, shipped.KeysAdded)
	}
	if err := cmd.Routine.Validate(); err != nil {
		return nil, false, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	at, unchanged, err := client.ActivatePluginAndWarn(c.Context, cmd, func(text string) { command.Warn(c.App.ErrWriter, text) })
	if len(kept) > 0 && !unchanged && (err != nil || view.IsTerminal(c.App.ErrWriter)) { // a kept setting may be the cause
		fmt.Fprintf(c.App.ErrWriter, "Keeping the current %s; --clear drops them\n", strings.Join(kept, ", "))
	}
	if err == nil {
		warnOfNames(c, client, cmd)
	}
	return at, unchanged, err
}

// checkNameIsFree refuses to activate a plugin beside one of its name and another kind. Commands and the specification could
// not tell them apart.
func checkNameIsFree(list *api.PluginList, cmd *core.ActivatePlugin) error {
	at := slices.IndexFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == cmd.Plugin })
	if at < 0 || cmd.Partition == core.ShadowSlot {
		return nil
	}
	name, kind := cmd.Plugin.Name, list.Plugins[at].Kind
	if slices.ContainsFunc(list.Slots, func(s *core.PluginSlot) bool { return s.Kind == kind && s.Active != nil && s.Active.Name == name }) {
		return nil // it is there already
	}
	for _, slot := range list.Slots {
		if slot.Active != nil && slot.Active.Name == name && slot.Name != core.ShadowSlot {
			return core.Errorf(core.Conflict, "name conflict: the active %s is also called %s: rename this %s, or deactivate that one first",
				slot.Kind.Title(), name, kind.Title())
		}
	}
	return nil
}

// warnOfNames reports the unknown names in the settings of a plugin that was just activated.
func warnOfNames(c *cli.Context, client *api.Client, cmd core.ActivatePlugin) {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return // rowel status reports them too
	}
	for _, p := range list.Plugins {
		if p.Ref() != cmd.Plugin {
			continue
		}
		if p.Kind != core.PluginPolicy && cmd.Partition != core.ShadowSlot {
			cmd.Partition = ""
		}
		pluginnames.Warn(c, client, nil, activation.ActiveChecks(list.Slots), pluginnames.Use{ActivatePlugin: cmd, Schema: p.ConfigSchema})
	}
}

// ReadPluginConfig reads a plugin configuration file and returns it as compact JSON.
func ReadPluginConfig(path string) (string, error) {
	text, err := inputfile.ReadJSON(path)
	if err != nil {
		return "", core.Errorf(core.Invalid, "read the configuration: %w", err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return "", core.Errorf(core.Invalid, "%s is not JSON: %w", path, err)
	}
	return compact.String(), nil
}

// pluginDeactivateOutput is the JSON output of plugin deactivate.
type pluginDeactivateOutput struct {
	Name      string  `json:"name"`      // plugin name
	Partition *string `json:"partition"` // partition of the policy; null: the whole cluster
}

func pluginDeactivateCommand() *cli.Command {
	return &cli.Command{
		Name:      "deactivate",
		Usage:     "deactivate a plugin",
		ArgsUsage: "NAME",
		Description: command.Manual(`The plugin stays installed, and rowel plugin rollback reactivates it. A deactivated
policy is replaced by the first of: the cluster's policy, plugins.policy in the configuration, the embedded
policy.`,
			`rowel plugin deactivate mypolicy
			rowel plugin deactivate mypolicy --partition main`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(partitionOfPolicyFlag(), command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			name, partition := c.Args().First(), c.String("partition")
			if err := client.DeactivatePlugin(c.Context, name, partition); err != nil {
				return err
			}
			warnOfSkippedRuns(c, client, name)
			return command.Printf(c, pluginDeactivateOutput{Name: name, Partition: view.OrNull(partition)},
				"Deactivated %s\n", name)
		}),
	}
}

func partitionOfPolicyFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "partition", Aliases: []string{"p"},
		Usage: "act on the policy of the partition `NAME` (default: the cluster's policy)",
	}
}

// pluginRollbackOutput is the JSON output of plugin rollback.
type pluginRollbackOutput struct {
	Activation *activationOutput `json:"activation"` // the restored activation; null: the slot is now empty
}

func pluginRollbackCommand() *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "undo a plugin's last activation or deactivation",
		ArgsUsage: "NAME",
		Description: command.Manual(`Restores the previous plugin of that slot, with its settings and position. Up to
eight changes can be undone. The restored plugin is tested first, as by rowel plugin activate.`,
			"rowel plugin rollback mypolicy", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(partitionOfPolicyFlag(), command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			at, err := client.RollbackPlugin(c.Context, c.Args().First(), c.String("partition"))
			if err != nil {
				return err
			}
			output, text := pluginRollbackOutput{}, "Rolled back: the slot has no active plugin now"
			if at != nil {
				active := toActivationOutput(at)
				output.Activation, text = &active, "Rolled back to "+titleOf(at.PluginRef, at.Config)
				warnOfNames(c, client, at.Command(c.String("partition")))
			}
			return command.Printf(c, output, "%s\n", text)
		}),
	}
}

// pluginResetOutput is the JSON output of plugin reset and plugin shadow stop.
type pluginResetOutput struct {
	Name string `json:"name"` // plugin name
}

func pluginResetCommand() *cli.Command {
	return &cli.Command{
		Name:      "reset",
		Usage:     "reset a plugin's circuit breaker",
		ArgsUsage: "NAME",
		Description: command.Manual(`Closes the circuit breaker of a plugin, or of the embedded policy, on every
controller. A plugin that failed to start is retried at once.`,
			"rowel plugin reset mypolicy", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			name := c.Args().First()
			if err := client.ResetPlugin(c.Context, name); err != nil {
				return err
			}
			return command.Printf(c, pluginResetOutput{Name: name}, "Reset %s\n", name)
		}),
	}
}
