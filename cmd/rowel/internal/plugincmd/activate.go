package plugincmd

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/inputfile"
)

// pluginActivateOutput is the JSON output of plugin activate.
type pluginActivateOutput struct {
	Activation activationOutput `json:"activation"`
	Unchanged  bool             `json:"unchanged"` // already active with these settings
}

func pluginActivateCommand() *cli.Command {
	return &cli.Command{
		Name:      "activate",
		Usage:     "put an installed plugin to work",
		ArgsUsage: "NAME@VERSION",
		Description: command.Manual(`The leader loads the plugin, gives it its configuration and tries it on the jobs and nodes of the moment. If it
fails, it is refused and what was at work goes on; if not, it decides from the next cycle on, on every controller that
comes to lead. What was at work before comes back with rowel plugin rollback. A check is asked on every node within
seconds.
A shipped plugin needs no @VERSION unless several are installed. If none is, it is installed first.`,
			`rowel plugin activate strict@1.0.0
			rowel plugin activate disk@0.1.0 --interval 30s --fail-after 2
			rowel plugin activate backfill@1.1.0 --config backfill.json --partition default`,
			command.ExitDone, command.ExitRefused, command.ExitUsage,
			"65 there is no such configuration file, or the plugin does not take it", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "config", Usage: "`FILE` the plugin's configuration, in JSON"},
			fileFlag(),
			&cli.StringFlag{
				Name: "partition", Aliases: []string{"p"},
				Usage: "`NAME` limit a policy to this partition, or a health check to these (comma-separated); default: the whole cluster",
			},
			&cli.StringSliceFlag{Name: "label", Usage: "`KEY=VALUE` limit a health check to nodes with this label or feature; may be repeated"},
			&cli.StringSliceFlag{Name: "grant", Usage: "`GRANT` let a health check read a path (read:PATH) or the output of an agent's command (command:NAME); may be repeated"},
			&cli.IntFlag{Name: "position", Usage: "`N` of an admission rule or a check: its place in the list, from 1; default: where it is, or last"},
			&cli.DurationFlag{Name: "interval", Usage: "`DURATION` of a check: between two answers; default: 1m, with --when idle 24h"},
			&cli.UintFlag{Name: "fail-after", Usage: "`N` of a check: times unfit in a row until the node takes no jobs; default: 3"},
			&cli.UintFlag{Name: "recover-after", Usage: "`N` of a check: times fit in a row until it takes them again; default: 3"},
			&cli.StringFlag{Name: "when", Usage: "`idle`: the check has each node to itself while it is asked"},
			&cli.UintFlag{Name: "max-unavailable", Usage: "`N` with --when idle: nodes that it has at once; default: 1"},
			&cli.StringFlag{Name: "on", Usage: "`leader`: the check is asked there, and sees what agents measure; default: on every node"},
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
		if c.Bool("json") {
			return view.WriteJSON(c.App.Writer, pluginActivateOutput{Activation: toActivationOutput(at), Unchanged: unchanged})
		}
		verb := "Activated"
		if unchanged {
			verb = "Already active:"
		}
		_, err = fmt.Fprintf(c.App.Writer, "%s %s\n", verb, at.PluginRef)
		return err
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
	Name      string  `json:"name"`
	Partition *string `json:"partition"` // null: the whole cluster
}

func pluginDeactivateCommand() *cli.Command {
	return &cli.Command{
		Name:      "deactivate",
		Usage:     "take a plugin out of work",
		ArgsUsage: "NAME",
		Description: command.Manual(`A policy leaves its place to the next one: that of the cluster behind a partition's, then plugins.policy of the
configuration, then the embedded one. The plugin stays installed; rowel plugin rollback puts it back.`,
			`rowel plugin deactivate strict
			rowel plugin deactivate strict --partition default`,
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
		Usage: "`NAME` of a policy: in this partition instead of the whole cluster",
	}
}

// pluginRollbackOutput is the JSON output of plugin rollback.
type pluginRollbackOutput struct {
	Activation *activationOutput `json:"activation"` // null: the slot is now empty
}

func pluginRollbackCommand() *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "bring back what was at work before a plugin",
		ArgsUsage: "NAME",
		Description: command.Manual(`Undoes the last activation or deactivation in the place of the plugin, with the configuration and grants of then;
the eight last steps can be undone. What comes back is tried first, as with rowel plugin activate.`,
			"rowel plugin rollback strict", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(partitionOfPolicyFlag(), command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			at, err := client.RollbackPlugin(c.Context, c.Args().First(), c.String("partition"))
			if err != nil {
				return err
			}
			output, text := pluginRollbackOutput{}, "Rolled back: nothing is active there now"
			if at != nil {
				active := toActivationOutput(at)
				output.Activation, text = &active, "Rolled back to "+at.PluginRef.String()
			}
			if c.Bool("json") {
				return view.WriteJSON(c.App.Writer, output)
			}
			_, err = fmt.Fprintln(c.App.Writer, text)
			return err
		}),
	}
}

// pluginResetOutput is the JSON output of plugin reset.
type pluginResetOutput struct {
	Name string `json:"name"`
}

func pluginResetCommand() *cli.Command {
	return &cli.Command{
		Name:      "reset",
		Usage:     "ask a plugin again that has failed too often",
		ArgsUsage: "NAME",
		Description: command.Manual("Closes the circuit of a plugin on every controller, also of the embedded policy, and tries again at once what did not start.",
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
