package jobcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Resume returns the command "rowel resume".
func Resume() *cli.Command {
	return controlCommand("resume", "resume suspended jobs",
		`Continues suspended jobs as soon as their CPUs are free. Requires the operator
role.`,
		`rowel resume 7
			rowel resume --state SUSPENDED`,
		func(c *cli.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
			return client.ResumeJobs(c.Context, jobs)
		})
}
