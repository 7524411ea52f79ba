package runcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core/agent/shim"
)

// Shim is what an agent starts for each job that runs at once.
func Shim() *cli.Command {
	return &cli.Command{
		Name:      "shim",
		Hidden:    true,
		Usage:     "own the processes of one job; agents start it",
		ArgsUsage: "SPOOL NAME",
		Action:    func(c *cli.Context) error { return shim.Serve(c.Args().Slice()) },
	}
}
