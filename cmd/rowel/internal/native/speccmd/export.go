package speccmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// Export returns the command "rowel export".
func Export() *cli.Command {
	return &cli.Command{
		Name:     "export",
		Category: command.CategoryCluster,
		Usage:    "print the cluster's specification",
		Description: command.Manual(`Prints the current partitions, QOS, accounts, users, limits, reservations and
active plugins, in the format that rowel apply reads. Keep the comments in the first and last line: by them, apply
recognizes a truncated file.`,
			`rowel export > spec.hcl
			rowel export --json | jq .partitions`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			spec, _, err := client.Spec(c.Context)
			if err != nil {
				return err
			}
			if c.Bool("json") {
				return view.WriteJSON(c.App.Writer, spec)
			}
			_, err = c.App.Writer.Write(config.MarkSpec(config.FormatSpec(spec)))
			return err
		}),
	}
}
