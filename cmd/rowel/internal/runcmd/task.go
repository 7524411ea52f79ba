package runcmd

import (
	"fmt"
	"os"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/step"
)

// Task returns the hidden command that runs the task prolog and then executes the task.
func Task() *cli.Command {
	return &cli.Command{
		Name:      "task",
		Hidden:    true,
		Usage:     "run the node's task prolog, then execute the task (internal, started by rowel run)",
		ArgsUsage: "[--] PROGRAM COMMAND [arguments]",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "prolog", Usage: "the user's `PROGRAM` to run after the node's"},
		},
		Before: command.Args(2, -1),
		Action: func(c *cli.Context) error {
			environment, err := hook.Here().Before(os.Environ(), "", c.App.Writer)
			if err == nil {
				environment, err = step.RunUserProlog(c.String("prolog"), environment)
			}
			if err != nil {
				return core.Errorf(core.Invalid, "%w", err)
			}
			if environment, err = step.PrepareTmpDir(environment, "."); err != nil {
				fmt.Fprintf(c.App.ErrWriter, "srun: error: %s: %v\n", os.Getenv("SLURMD_NODENAME"), err)
			}
			argv := c.Args().Slice()
			return core.Errorf(core.Invalid, "start %s: %w", argv[0], unix.Exec(argv[0], argv[1:], environment))
		},
	}
}
