package jobcmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// Suspend returns the command "rowel suspend".
func Suspend() *cli.Command {
	return &cli.Command{
		Name:      "suspend",
		Category:  command.CategoryJobs,
		Usage:     "stop running jobs until they are resumed",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Stops the processes of running jobs with SIGSTOP. They keep their memory and GPUs, and others get their CPUs; their
time limit stands still. Only operators may. `+selectionHelp,
			`rowel suspend 7
			rowel suspend --partition spare`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(selectionFlags(), command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			return control(c, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				return client.SuspendJobs(ctx, jobs)
			})
		},
	}
}

// Resume returns the command "rowel resume".
func Resume() *cli.Command {
	return &cli.Command{
		Name:      "resume",
		Category:  command.CategoryJobs,
		Usage:     "let suspended jobs run on",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Lets suspended jobs run on: at once, or as soon as others have left their CPUs. Only operators may. `+selectionHelp,
			`rowel resume 7
			rowel resume --state SUSPENDED`, exitEachDone, exitSomeDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(selectionFlags(), command.JSONFlag())...),
		Action: func(c *cli.Context) error {
			return control(c, func(ctx context.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
				return client.ResumeJobs(ctx, jobs)
			})
		},
	}
}
