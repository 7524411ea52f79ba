package clustercmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func nodeRebootCommand() *cli.Command {
	return &cli.Command{
		Name:      "reboot",
		Usage:     "reboot nodes once they are idle",
		ArgsUsage: "NODES...",
		Description: command.Manual(`Each node in the host lists NODES runs the command "reboot" of its agent's configuration as soon as it has no
job. If the agent lacks one or is unreachable, the leader runs its own with the node's name.`,
			"rowel node reboot 'n[1-2]' --asap --reason 'new kernel'",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "reason", Aliases: []string{"r"}, Usage: "`TEXT` reason for the reboot (default: none)"},
			&cli.BoolFlag{Name: "asap", Usage: "start no jobs on the nodes until they have rebooted"},
			&cli.StringFlag{Name: "then", Usage: "`resume|drain` the nodes afterwards (default: a drained node stays drained)"},
			&cli.BoolFlag{Name: "cancel", Usage: "withdraw reboots that have not begun"},
			command.JSONFlag(),
		),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
				return nil, client.RebootNodes(c.Context, core.RebootNodes{
					Names: names, Cancel: c.Bool("cancel"),
					Reboot: core.Reboot{Reason: c.String("reason"), ASAP: c.Bool("asap"), Next: c.String("then")},
				})
			})
		},
	}
}
