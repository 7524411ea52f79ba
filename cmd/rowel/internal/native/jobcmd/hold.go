package jobcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Hold returns the command "rowel hold".
func Hold() *cli.Command {
	return controlCommand("hold", "keep pending jobs from starting",
		`Keeps jobs pending until they are released. Only an operator can release an
operator's hold, unless it was set with --releasable.`,
		`rowel hold 7 12_3
			rowel hold --user alice --name sweep`,
		func(c *cli.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
			return client.Hold(c.Context, jobs, c.Bool("releasable"))
		},
		&cli.BoolFlag{Name: "releasable", Usage: "let the owners release the jobs, like scontrol uhold"})
}
