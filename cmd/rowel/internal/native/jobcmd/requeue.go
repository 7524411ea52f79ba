package jobcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Requeue returns the command "rowel requeue".
func Requeue() *cli.Command {
	return controlCommand("requeue", "requeue running or finished jobs",
		`Makes jobs pending again under the same ID. A running job is first terminated, as
by cancel. A finished job must be given by ID. Jobs submitted with --no-requeue are refused.`,
		`rowel requeue 7
			rowel requeue --hold --name sweep`,
		func(c *cli.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
			return client.Requeue(c.Context, jobs, c.Bool("hold"))
		},
		&cli.BoolFlag{Name: "hold", Usage: "also hold the jobs, like scontrol requeuehold"})
}
