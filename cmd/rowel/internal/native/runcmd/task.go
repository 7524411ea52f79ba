package runcmd

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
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
			// The shims of releases up to 0.6.0 pass these two.
			&cli.StringSliceFlag{Name: "limit", Usage: "set the soft limit `RESOURCE=VALUE`, and run no prolog"},
			&cli.BoolFlag{Name: "pid", Usage: "set SLURM_TASK_PID, and run no prolog"},
		},
		Before: command.Args(2, -1),
		Action: func(c *cli.Context) error {
			if c.Bool("pid") {
				pid := strconv.Itoa(os.Getpid())
				if err := errors.Join(os.Setenv("SLURM_TASK_PID", pid), os.Setenv("ROWEL_TASK_PID", pid)); err != nil {
					return err
				}
			}
			if limits := c.StringSlice("limit"); len(limits) > 0 || c.Bool("pid") {
				return execWithLimits(limits, c.Args().Slice())
			}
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

// execWithLimits replaces this process. A limit is its RLIMIT_ number and its value.
func execWithLimits(limits, argv []string) error {
	environment := os.Environ()
	for _, text := range limits {
		var resource int
		var soft uint64
		var limit unix.Rlimit
		_, err := fmt.Sscanf(text, "%d=%d", &resource, &soft)
		if err == nil {
			err = unix.Getrlimit(resource, &limit)
		}
		if err == nil {
			err = unix.Setrlimit(resource, &unix.Rlimit{Cur: soft, Max: limit.Max})
		}
		if err != nil {
			return core.Errorf(core.Invalid, "set resource limit %s: %w", text, err)
		}
	}
	return core.Errorf(core.Invalid, "start %s: %w", argv[0], unix.Exec(argv[0], argv[1:], environment))
}
