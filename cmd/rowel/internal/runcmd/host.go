package runcmd

import (
	"os/signal"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/wire"
)

// Host is what an agent starts where tasks of a job run whose caller is elsewhere.
func Host() *cli.Command {
	return &cli.Command{
		Name:   "host",
		Hidden: true,
		Usage:  "run tasks of a job for callers on other nodes; agents start it",
		Action: func(c *cli.Context) error {
			a, err := allocationHere()
			if err != nil {
				return err
			}
			if a.spool == "" {
				return core.Errorf(core.Invalid, "a host is started by an agent, within a job")
			}
			ctx, stop := signal.NotifyContext(c.Context, unix.SIGTERM) // it stays while there are tasks
			defer stop()
			way := step.NewAgentWay(a.spool, uint64(a.job), a.attempt, "")
			host := step.NewHost(way, hclog.New(&hclog.LoggerOptions{Name: "host", Output: c.App.ErrWriter}))
			lost := make(chan error, 1)
			go func() {
				if err := way.Follow(c.Context, func() {}, func(m *wire.StepMessage) { host.Take(m) }); err != nil {
					lost <- err
					stop()
				}
			}()
			code := host.Run(ctx)
			select {
			case err := <-lost:
				return err
			default:
				return command.ExitWith(int(code))
			}
		},
	}
}
