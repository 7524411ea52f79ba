package plugincmd

import (
	"bytes"
	"encoding/json"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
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
		Usage:     "activate an installed plugin",
		ArgsUsage: "NAME@VERSION",
		Description: command.Manual(`The leader loads and configures the plugin, and tests it on the current jobs and
nodes. If the test fails, nothing changes. Otherwise a policy takes effect in the next cycle, and a health check
runs on every node within seconds. The activation survives failovers; rowel plugin rollback undoes it.
A shipped plugin needs no @VERSION unless several are installed. If none is, it is installed first.`,
			`rowel plugin activate strict@1.0.0
			rowel plugin activate disk@0.1.0 --interval 30s --fail-after 2
			rowel plugin activate backfill@1.1.0 --config backfill.json --partition main`,
			command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 the configuration file is missing, or the plugin rejects it", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "config", Usage: "`FILE` JSON configuration of the plugin (default: {})"},
			fileFlag(),
			&cli.StringFlag{
				Name: "partition", Aliases: []string{"p"},
				Usage: "`NAME` partition of a policy, or comma-separated partitions of a health check (default: all)",
			},
			&cli.StringSliceFlag{
				Name:  "label",
				Usage: "`KEY=VALUE` limit a health check to nodes with this label or feature; repeatable (default: all nodes)",
			},
			&cli.StringSliceFlag{
				Name:  "grant",
				Usage: "`GRANT` let a health check read a path (read:PATH) or a command (command:NAME); repeatable (default: none)",
			},
			&cli.IntFlag{
				Name:  "position",
				Usage: "`N` position of an admission rule or health check, from 1 (default: unchanged, or last)",
			},
			&cli.DurationFlag{
				Name:  "interval",
				Usage: "`DURATION` time between runs of a health check (default: 1m, or 24h with --when idle)",
			},
			&cli.UintFlag{
				Name:  "fail-after",
				Usage: "`N` consecutive unhealthy results that take a node out of service (default: 3)",
			},
			&cli.UintFlag{
				Name:  "recover-after",
				Usage: "`N` consecutive healthy results that return a node to service (default: 3)",
			},
			&cli.StringFlag{
				Name:  "when",
				Usage: "`idle` run the health check with exclusive use of an idle node (default: at any time)",
			},
			&cli.UintFlag{
				Name:  "max-unavailable",
				Usage: "`N` nodes that a health check with --when idle may occupy at once (default: 1)",
			},
			&cli.StringFlag{
				Name:  "on",
				Usage: "`leader` run the health check on the leader, with agents' measurements (default: on each node)",
			},
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: pluginActivate,
	}
}

func pluginActivate(c *cli.Context) error {
	ref, err := refOrShipped(c)
	if err != nil {
		return err
	}
	if c.IsSet("position") && c.Int("position") < 1 {
		return command.UsageErrorf("%s: --position must be 1 or more", command.Name(c))
	}
	cmd := core.ActivatePlugin{
		Plugin: ref, Partition: c.String("partition"), Grants: c.StringSlice("grant"),
		Position: uint32(c.Int("position")), Routine: core.Routine{
			Interval: core.Duration(c.Duration("interval")), FailAfter: uint32(c.Uint("fail-after")),
			RecoverAfter: uint32(c.Uint("recover-after")),
			When:         c.String("when"), On: c.String("on"), MaxUnavailable: uint32(c.Uint("max-unavailable")),
		},
	}
	for _, label := range c.StringSlice("label") {
		cmd.Routine.Select = core.JoinConstraints(cmd.Routine.Select, label)
	}
	if err := cmd.Routine.Validate(); err != nil {
		return command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	if path := c.String("config"); path != "" {
		if cmd.Config, err = readPluginConfig(path); err != nil {
			return err
		}
	}
	if cmd.Config, err = addFiles(c, cmd.Config); err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if err := resolveRef(c, client, &cmd.Plugin); err != nil {
			return err
		}
		at, unchanged, err := client.ActivatePlugin(c.Context, cmd)
		if err != nil {
			return err
		}
		verb := "Activated"
		if unchanged {
			verb = "Already active:"
		}
		output := pluginActivateOutput{Activation: toActivationOutput(at), Unchanged: unchanged}
		return command.Printf(c, output, "%s %s\n", verb, at.PluginRef)
	})
}

// readPluginConfig reads a plugin configuration file and returns it as compact JSON.
func readPluginConfig(path string) (string, error) {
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
			`rowel plugin deactivate strict
			rowel plugin deactivate strict --partition main`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(partitionOfPolicyFlag(), command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			name, partition := c.Args().First(), c.String("partition")
			if err := client.DeactivatePlugin(c.Context, name, partition); err != nil {
				return err
			}
			return command.Printf(c, pluginDeactivateOutput{Name: name, Partition: view.OrNull(partition)},
				"Deactivated %s\n", name)
		}),
	}
}

func partitionOfPolicyFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "partition", Aliases: []string{"p"},
		Usage: "`NAME` deactivate this partition's policy (default: the cluster's)",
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
		Description: command.Manual(`Restores the previous plugin of that slot, with its configuration and grants. Up to
eight changes can be undone. The restored plugin is tested first, as by rowel plugin activate.`,
			"rowel plugin rollback strict", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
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
				output.Activation, text = &active, "Rolled back to "+at.PluginRef.String()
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
			"rowel plugin reset strict", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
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
