package jobcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Suspend returns the command "rowel suspend".
func Suspend() *cli.Command {
	return controlCommand("suspend", "suspend running jobs",
		`Stops the processes of running jobs with SIGSTOP and pauses their time limits. The
jobs release their CPUs, but keep their memory and GPUs. Requires the operator role.`,
		`rowel suspend 7
			rowel suspend --partition spare`,
		func(c *cli.Context, client *api.Client, jobs core.JobSelection) (core.Controlled, error) {
			return client.SuspendJobs(c.Context, jobs)
		})
}
