package runcmd

import (
	"fmt"
	"os"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite"
	"github.com/rowelhq/rowel/core"
)

// ContainerExec is the type of container.Exec, which rowel-lite does not link.
type ContainerExec func(argv, environment []string, script bool) error

// Contain returns the hidden command that runs a job's program in a container image. If exec is nil, the full
// program does that.
func Contain(exec ContainerExec) *cli.Command {
	if exec == nil {
		exec = containWithRowel
	}
	return &cli.Command{
		Name:      "contain",
		Hidden:    true,
		Usage:     "run a program in the job's container image (internal, started by agents)",
		ArgsUsage: "[--] COMMAND [arguments]",
		Flags:     []cli.Flag{&cli.BoolFlag{Name: "script", Usage: "the command is a file on the node, not in the image"}},
		Before:    command.Args(1, -1),
		Action: func(c *cli.Context) error {
			return core.Errorf(core.Invalid, "%w", exec(c.Args().Slice(), os.Environ(), c.Bool("script")))
		},
	}
}

func containWithRowel(argv, environment []string, script bool) error {
	program, err := lite.FullProgram()
	if err != nil {
		return fmt.Errorf("start the container: %w", err)
	}
	words := append([]string{program, "contain", fmt.Sprint("--script=", script), "--"}, argv...)
	return fmt.Errorf("run %s: %w", program, syscall.Exec(program, words, environment))
}
