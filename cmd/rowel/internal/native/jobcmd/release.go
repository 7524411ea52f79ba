package jobcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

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
