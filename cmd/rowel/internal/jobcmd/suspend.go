package jobcmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Suspend returns the command "rowel suspend".
func Suspend() *cli.Command {
	return &cli.Command{
		Name:      "suspend",
		Category:  command.CategoryJobs,
		Usage:     "suspend running jobs",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Stops the processes of running jobs with SIGSTOP and pauses their time limits. The
jobs release their CPUs, but keep their memory and GPUs. Requires the operator role.
`+selectionHelp,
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
		Usage:     "resume suspended jobs",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Continues suspended jobs as soon as their CPUs are free. Requires the operator
role.
`+selectionHelp,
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
