package runcmd

import (
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container"
)

// Contain returns the hidden command that runs a job's program in a container image.
func Contain() *cli.Command {
	return &cli.Command{
		Name:      "contain",
		Hidden:    true,
		Usage:     "run a program in the job's container image (internal, started by agents)",
		ArgsUsage: "[--] COMMAND [arguments]",
		Flags:     []cli.Flag{&cli.BoolFlag{Name: "script", Usage: "the command is a file on the node, not in the image"}},
		Before:    command.Args(1, -1),
		Action: func(c *cli.Context) error {
			return core.Errorf(core.Invalid, "%w", container.Exec(c.Args().Slice(), os.Environ(), c.Bool("script")))
		},
	}
}
