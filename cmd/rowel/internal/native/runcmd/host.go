package runcmd

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// Host returns the hidden command that an agent starts to run tasks for steps launched on other machines.
func Host() *cli.Command {
	return &cli.Command{
		Name:   "host",
		Hidden: true,
		Usage:  "run a job's tasks for srun on other nodes (internal, started by agents)",
		Action: func(c *cli.Context) error {
			collectLess()
			a, err := allocationFrom(os.Getenv)
			if err != nil {
				return err
			}
			if a.spool == "" {
				return core.Errorf(core.Invalid, "this command is internal: an agent starts it within a job")
			}
			told := make(chan os.Signal, 1)
			signal.Notify(told, unix.SIGTERM, unix.SIGPWR)
			defer signal.Stop(told)
			ctx, stop := context.WithCancel(c.Context) // the host still waits for running tasks
			defer stop()
			transport := step.NewAgentWay(a.spool, uint64(a.job), a.attempt, "")
			host := step.NewHost(transport, hclog.New(&hclog.LoggerOptions{Name: "host", Output: c.App.ErrWriter}))
			go func() {
				select {
				case <-ctx.Done():
				case sig := <-told:
					if sig == unix.SIGPWR { // from its shim
						host.NoteNodeFailure()
					}
					stop()
				}
			}()
			streamErr := make(chan error, 1)
			go func() {
				if err := transport.Follow(c.Context, func() {}, func(m *wire.StepMessage) { host.Take(m) }); err != nil {
					streamErr <- err
					stop()
				}
			}()
			code := host.Run(ctx)
			select {
			case err := <-streamErr:
				return err
			default:
				return command.ExitWith(int(code))
			}
		},
	}
}

// collectLess trades a few megabytes for the garbage collections that would slow down a short step, or one with much output.
func collectLess() { debug.SetGCPercent(400) }
