package clustercmd

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// nodeNamesOutput is the JSON output of node drain, node power up, node power down, node reboot, node resume and node remove.
type nodeNamesOutput struct {
	Nodes []string `json:"nodes"` // names of the nodes
}

func nodeDrainCommand() *cli.Command {
	return &cli.Command{
		Name:      "drain",
		Usage:     "stop new jobs from starting on nodes",
		ArgsUsage: "NODES...",
		Description: command.Manual(`Drains the nodes in the host lists NODES. Running jobs continue. "rowel nodes" shows the reason.`,
			`rowel node drain 'n[1-2]' --reason "replacing the fan"`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringFlag{Name: "reason", Aliases: []string{"r"}, Usage: "`TEXT` reason for the drain (required)"},
			command.JSONFlag(),
		),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			reason := strings.TrimSpace(c.String("reason"))
			if reason == "" {
				return command.UsageErrorf("%s: missing --reason: give the reason for the drain", command.Name(c))
			}
			return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
				return nil, client.Drain(c.Context, names, reason)
			})
		},
	}
}

func nodeResumeCommand() *cli.Command {
	return &cli.Command{
		Name:      "resume",
		Usage:     "return drained nodes to service",
		ArgsUsage: "NODES...",
		Description: command.Manual(`Resumes the nodes in the host lists NODES. A node that is down returns when its agent reconnects, and an
unhealthy node when its health checks pass. An order to power a node down is withdrawn, if it has not begun.`,
			"rowel node resume 'n[1-2]'",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
				return client.Resume(c.Context, names)
			})
		},
	}
}

func nodeRemoveCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove nodes from the cluster",
		ArgsUsage: "NODES...",
		Description: command.Manual(`Removes the nodes in the host lists NODES, all or none. Drain them and stop their agents first. The
specification and the job history do not change. An agent that starts later registers its node again: use
"rowel tls revoke" to prevent that. Requires the admin role.`,
			"rowel node remove n5 --force",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{
				Name:  "force",
				Usage: "end running jobs as NODE_FAIL, and refuse connected agents until they restart (default: fail)",
			},
			command.JSONFlag(),
		),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			return changeNodes(c, func(client *api.Client, names []string) ([]string, error) {
				return client.RemoveNodes(c.Context, names, c.Bool("force"))
			})
		},
	}
}

// nodeNames expands the host lists in the arguments.
func nodeNames(c *cli.Context) ([]string, error) {
	if c.NArg() == 0 {
		return nil, nil
	}
	list := strings.Join(c.Args().Slice(), ",")
	if core.HasHostFunctions(list) {
		err := remote.Do(c, func(client *api.Client) (err error) {
			list, err = hostfunc.ExpandSome(c.Context, client, list)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	names, err := core.ExpandHosts(list)
	if err != nil {
		return nil, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	return names, nil
}

// changeNodes applies change to the nodes in the arguments, and prints its notes.
func changeNodes(c *cli.Context, change func(*api.Client, []string) (notes []string, _ error)) error {
	names, err := nodeNames(c)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		notes, err := change(client, names)
		for _, note := range notes {
			fmt.Fprintln(c.App.ErrWriter, view.Printable(note))
		}
		if err != nil || !c.Bool("json") {
			return err
		}
		return view.WriteJSON(c.App.Writer, nodeNamesOutput{names})
	})
}
