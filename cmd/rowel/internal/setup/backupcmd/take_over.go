package backupcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	api "github.com/rowelhq/rowel/core/api/client"
)

// takeOverOutput is the JSON output of backup take-over-archive.
type takeOverOutput struct {
	Refused int `json:"refused"` // number of other clusters, whose writes are refused
}

func takeOverCommand() *cli.Command {
	return &cli.Command{
		Name:  "take-over-archive",
		Usage: "have PostgreSQL refuse the cluster that this one replaces",
		Description: command.Manual(`Makes this cluster the only one of its name whose writes the PostgreSQL archive accepts. Run it after a
rebuild or a recovery, so that lost controllers change no row if they return. Do not run it in a drill.
To undo it, run it in the other cluster. Requires the admin role. See docs/backup.md.`,
			"rowel backup take-over-archive",
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			refused, err := client.TakeOverArchive(c.Context)
			if err != nil {
				return err
			}
			return command.Printf(c, takeOverOutput{Refused: refused},
				"The archive accepts only this cluster's writes under its name; %d others are refused\n", refused)
		}),
	}
}
