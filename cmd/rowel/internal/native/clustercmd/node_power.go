package clustercmd

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func nodePowerCommand() *cli.Command {
	return &cli.Command{
		Name:  "power",
		Usage: "power nodes up or down",
		Subcommands: []*cli.Command{
			{
				Name:      "up",
				Usage:     "power nodes up",
				ArgsUsage: "NODES...",
				Description: command.Manual(`Has the automation power start the nodes in the host lists NODES, and withdraws an order to power them down.
A node that is powering down finishes that first. A drained node stays drained.`,
					"rowel node power up 'n[1-2]'", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
				Flags:  remote.Flags(command.JSONFlag()),
				Before: command.Args(1, -1),
				Action: powerUp,
			},
			{
				Name:      "down",
				Usage:     "power nodes down once they are idle",
				ArgsUsage: "NODES...",
				Description: command.Manual(`Has the automation power stop each node in the host lists NODES as soon as it has no job, also if it is excluded
from power saving. That ends its drain, and a later job can power it up again.`,
					"rowel node power down 'n[1-2]' --asap --reason 'new image'",
					command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
				Flags: remote.Flags(
					&cli.BoolFlag{Name: "asap", Usage: "drain the nodes until they power down"},
					&cli.BoolFlag{Name: "force", Usage: "end or requeue their jobs as after a node failure"},
					&cli.StringFlag{
						Name: "reason", Aliases: []string{"r"},
						Usage: "`TEXT` reason for the drain of --asap or --force (default: power down requested)",
					},
					command.JSONFlag(),
				),
				Before: command.Args(1, -1),
				Action: powerDown,
			},
		},
	}
}

func powerUp(c *cli.Context) error {
	return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
		return PowerUp(c.Context, client, names)
	})
}

// PowerUp orders nodes to be powered up. The notes name those for which no command will run.
func PowerUp(ctx context.Context, client *api.Client, names []string) (notes []string, _ error) {
	if err := client.PowerNodes(ctx, core.PowerNodes{Names: names, Request: core.PowerUp}); err != nil {
		return nil, err
	}
	nodes, err := client.Nodes(ctx, false)
	var down []string
	for _, n := range nodes {
		if n.Down && n.Power.State == "" && slices.Contains(names, n.Name) {
			down = append(down, n.Name)
		}
	}
	if len(down) > 0 {
		notes = append(notes, "no command runs for nodes that are down, or while no automation powers nodes: start the agents of "+
			core.FoldHosts(down))
	}
	return notes, err
}

func powerDown(c *cli.Context) error {
	order := core.PowerNodes{Request: core.PowerDown, Reason: c.String("reason")}
	switch {
	case c.Bool("asap") && c.Bool("force"):
		return command.UsageErrorf("%s: --asap and --force are mutually exclusive: give one of them", command.Name(c))
	case c.Bool("asap"):
		order.Request = core.PowerDownASAP
	case c.Bool("force"):
		order.Request = core.PowerDownForce
	}
	return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
		order.Names = names
		return nil, client.PowerNodes(c.Context, order)
	})
}
