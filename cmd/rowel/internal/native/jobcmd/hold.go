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

// Release returns the command "rowel release".
func Release() *cli.Command {
	return controlCommand("release", "release held jobs",
		`Lets held jobs be scheduled again. A job that is not held is not an error.`,
		`rowel release 7
			rowel release --me`,
		func(c *cli.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
			return client.Release(c.Context, jobs)
		})
}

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
