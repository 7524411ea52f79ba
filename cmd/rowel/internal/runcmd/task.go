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
			&cli.StringSliceFlag{Name: "limit", Usage: "set the soft limit `RESOURCE=VALUE`, and run no prolog"},
		},
		Before: command.Args(2, -1),
		Action: func(c *cli.Context) error {
			if limits := c.StringSlice("limit"); len(limits) > 0 {
				return execWithLimits(limits, c.Args().Slice())
			}
			environment, err := hook.Here().Before(os.Environ(), "", c.App.Writer)
			if err == nil {
				environment, err = step.RunUserProlog(c.String("prolog"), environment)
			}
			if err != nil {
				return core.Errorf(core.Invalid, "%w", err)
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
