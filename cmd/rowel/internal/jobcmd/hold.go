package jobcmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Hold returns the command "rowel hold".
func Hold() *cli.Command {
	return &cli.Command{
		Name:      "hold",
		Category:  command.CategoryJobs,
		Usage:     "keep pending jobs from starting",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Keeps jobs pending until they are released. Only an operator can release an
operator's hold, unless it was set with --releasable.
`+selectionHelp,
			`rowel hold 7 12_3
			rowel hold --user alice --name sweep`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(selectionFlags(),
			&cli.BoolFlag{Name: "releasable", Usage: "let the owners release the jobs, like scontrol uhold"},
			command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			return control(c, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				return client.Hold(ctx, jobs, c.Bool("releasable"))
			})
		},
	}
}

// Release returns the command "rowel release".
func Release() *cli.Command {
	return &cli.Command{
		Name:      "release",
		Category:  command.CategoryJobs,
		Usage:     "release held jobs",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Lets held jobs be scheduled again. A job that is not held is not an error.
`+selectionHelp,
			`rowel release 7
			rowel release --me`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(selectionFlags(), command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			return control(c, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				return client.Release(ctx, jobs)
			})
		},
	}
}

// Requeue returns the command "rowel requeue".
func Requeue() *cli.Command {
	return &cli.Command{
		Name:      "requeue",
		Category:  command.CategoryJobs,
		Usage:     "requeue running or finished jobs",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Makes jobs pending again under the same ID. A running job is first terminated, as
by cancel. A finished job must be given by ID. Jobs submitted with --no-requeue are refused.
`+selectionHelp,
			`rowel requeue 7
			rowel requeue --hold --name sweep`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(selectionFlags(),
			&cli.BoolFlag{Name: "hold", Usage: "also hold the jobs, like scontrol requeuehold"}, command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			return control(c, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				return client.Requeue(ctx, jobs, c.Bool("hold"))
			})
		},
	}
}
