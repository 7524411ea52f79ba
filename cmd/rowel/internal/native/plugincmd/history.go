package plugincmd

import (
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// pluginHistoryOutput is the JSON output of plugin history.
type pluginHistoryOutput struct {
	Events []pluginEventOutput `json:"events"` // plugin changes, newest first
}

// pluginEventOutput is one entry of the plugin history.
type pluginEventOutput struct {
	Number    uint64            `json:"number"`    // sequence number, from 1
	Action    core.PluginAction `json:"action"`    // install, activate, deactivate, rollback, reset, remove or seed
	Name      string            `json:"name"`      // plugin name
	Version   string            `json:"version"`   // plugin version
	SHA256    string            `json:"sha256"`    // checksum of the module
	Partition *string           `json:"partition"` // partition of a policy; null: the whole cluster
	Config    *string           `json:"config"`    // configuration as JSON text; null: none
	Grants    []string          `json:"grants"`    // grants given
	By        string            `json:"by"`        // user who made the change
	At        *time.Time        `json:"at"`        // time of the change
}

func pluginHistoryCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "list plugin changes, newest first",
		ArgsUsage: "[NAME]",
		Description: command.Manual("Lists installations, activations and removals of all plugins, or of the named one.\n"+
			"The cluster keeps the last "+strconv.Itoa(core.MaxPluginEvents)+".",
			`rowel plugin history
			rowel plugin history mypolicy --limit 5`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.IntFlag{Name: "limit", Value: 100, Usage: "`N` maximum number of events (default: 100)"},
			command.NoHeaderFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 1),
		Action: pluginHistory,
	}
}

func pluginHistory(c *cli.Context) error {
	if c.Int("limit") < 1 {
		return command.UsageErrorf("%s: --limit must be 1 or more", command.Name(c))
	}
	return remote.Do(c, func(client *api.Client) error {
		events, err := client.PluginEvents(c.Context, c.Args().First(), c.Int("limit"))
		if err != nil {
			return err
		}
		t := view.NewTable(
			view.Right("NO"), view.Left("TIME"), view.Left("ACTION"), view.Left("PLUGIN"), view.Left("PARTITION"),
			view.Left("BY"), view.Left("CONFIG"),
		)
		output := pluginHistoryOutput{Events: []pluginEventOutput{}}
		for _, e := range events {
			output.Events = append(output.Events, pluginEventOutput{
				Number: e.Number, Action: e.Action, Name: e.Name, Version: e.Version, SHA256: e.SHA256,
				Partition: view.OrNull(e.Partition), Config: view.OrNull(e.Config),
				Grants: append([]string{}, e.Grants...), By: e.By, At: view.TimeOrNull(e.At),
			})
			t.Add(strconv.FormatUint(e.Number, 10), notation.Time(e.At), string(e.Action),
				strings.TrimSuffix(e.PluginRef.String(), "@"), e.Partition, e.By, configLine(e.Config))
		}
		return command.PrintTable(c, output, t)
	})
}
