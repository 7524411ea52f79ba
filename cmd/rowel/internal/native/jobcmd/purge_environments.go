package jobcmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	api "github.com/rowelhq/rowel/core/api/client"
)

// PurgeEnvironments returns the command "rowel purge-environments".
func PurgeEnvironments() *cli.Command {
	return &cli.Command{
		Name:     "purge-environments",
		Category: command.CategoryJobs,
		Usage:    "delete the environments that 0.6.0 kept for reruns",
		Description: command.Manual(`Release 0.6.0 kept the environments of failed jobs in the history without a time limit.
This deletes them on every controller, and cannot be undone. Scripts stay, and so do the environments of
jobs.store_environments. Requires the admin role, and that all controllers are up.`,
			`rowel purge-environments`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(),
		Before: command.Args(0, 0),
		Action: remote.Action(func(c *cli.Context, client *api.Client) error {
			deleted, err := client.PurgeEnvironments(c.Context)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.App.Writer, "Environments deleted: %d\n", deleted)
			return err
		}),
	}
}
