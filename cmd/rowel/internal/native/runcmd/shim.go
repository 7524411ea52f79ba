package runcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core/agent/shim"
)

// Shim returns the hidden command that an agent starts to supervise a running job.
func Shim() *cli.Command {
	return &cli.Command{
		Name:      "shim",
		Hidden:    true,
		Usage:     "supervise the processes of one job (internal, started by agents)",
		ArgsUsage: "SPOOL NAME",
		Action:    func(c *cli.Context) error { return shim.Serve(c.Args().Slice()) },
	}
}
