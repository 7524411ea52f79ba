package runcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Wait returns the command "rowel wait".
func Wait(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "wait",
		Category:  command.CategoryJobs,
		Usage:     "wait for jobs to finish and return their exit code",
		ArgsUsage: "JOB...",
		Description: command.Manual(`Waits for the jobs, including all elements of an array and all components of a heterogeneous job,
whose exit code is its leader's. Prints nothing on standard output without --json.`,
			`rowel wait 7 && echo it worked`,
			"0 every job is COMPLETED", "N the highest exit code of the jobs; 128+signal if a signal killed one",
			"1 job not found, or one ended as TIMEOUT, CANCELLED or similar; standard error has the reason",
			command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, -1),
		Action: func(c *cli.Context) error {
			refs, err := jobflag.ParseRefs(c.Args().Slice())
			if err != nil {
				return err
			}
			return remote.Do(c, func(client *api.Client) error {
				jobs, err := waitAll(c.Context, client, refs)
				if err != nil {
					return err
				}
				if c.Bool("json") {
					if err := view.WriteJSON(c.App.Writer, view.JobList{Jobs: view.ToJobs(jobs, now())}); err != nil {
						return err
					}
				}
				return exitWithJobs(jobs, c.App.ErrWriter)
			})
		},
	}
}
