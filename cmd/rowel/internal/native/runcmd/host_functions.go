package runcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	api "github.com/rowelhq/rowel/core/api/client"
)

// withHostFunctions lets a request ask the command's cluster for the nodes of a function such as switch{NAME}.
func withHostFunctions(c *cli.Context, r *batch.Request) *batch.Request {
	r.ExpandHosts = func(list string) (expanded string, err error) {
		err = remote.Do(c, func(client *api.Client) error {
			expanded, err = hostfunc.Expand(c.Context, client, list)
			return err
		})
		return expanded, err
	}
	return r
}
