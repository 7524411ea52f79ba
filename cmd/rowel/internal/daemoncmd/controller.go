package daemoncmd

import (
	"context"
	"errors"
	"io"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/supervisor"
)

// Controller returns the command "rowel controller".
func Controller() *cli.Command {
	return &cli.Command{
		Name:     "controller",
		Category: command.CategoryDaemons,
		Usage:    "run one replica of the controller",
		Description: command.Manual(`Keeps the cluster's state, schedules jobs while it leads, and serves the API. Stays in the
foreground and logs to standard error. SIGTERM makes it unready, hands leadership over and stops it; so does its
removal from the cluster, unless raft.on_removed says otherwise.`,
			`rowel controller --config /etc/rowel/config.hcl`,
			"0 it was asked to stop, or is no longer a member of its cluster", command.ExitUsage,
			"69 a port is taken, or something else it needs is not there",
			"70 its core died: restart it", "73 the data directory cannot be made or is locked",
			"78 the configuration is wrong"),
		Flags:  []cli.Flag{configFlag()},
		Before: command.Args(0, 0),
		Action: runController,
	}
}

func runController(c *cli.Context) error {
	loaded, err := loadConfig(c, (*config.Config).CheckController)
	if err != nil {
		return err
	}
	logger := newLogger(loaded, c.App.ErrWriter)
	// The guard is a parent process that turns an unrecoverable crash into exit code 70 and serves probes even when
	// the child is busy.
	guarded, err := supervisor.Guard(logger, core.ExitCoreDied, func(reports io.Reader) error {
		return serveProbes(c.Context, loaded, reports, logger)
	})
	if guarded.IsParent || err != nil {
		return errors.Join(err, command.ExitWith(guarded.Code))
	}
	ctx, stop := command.SignalContext(c.Context)
	defer stop()
	reloadOnSIGHUP(ctx, c, loaded, (*config.Config).CheckController, logger)
	loaded.Probes.Enabled = false // the parent owns the probe port
	replica, err := controller.New(ctx, loaded, c.App.Version, logger)
	if err != nil {
		return startError(err)
	}
	defer replica.Close()
	replica.Exit, replica.Reports = guarded.Exit, guarded.Reports
	return replica.Run(ctx)
}

// serveProbes serves the health that the controller reports on the probe port, if probes are enabled, until the
// process exits.
func serveProbes(ctx context.Context, c *config.Config, reports io.Reader, logger hclog.Logger) error {
	relay := probe.NewRelay()
	go relay.Follow(reports)
	if !c.Probes.Enabled {
		return nil
	}
	listener, err := probe.Listen(ctx, "probes.listen", c.Probes.Listen)
	if err != nil {
		return err
	}
	go func() {
		if err := relay.Serve(ctx, listener); err != nil {
			logger.Error("probes are no longer answered", "error", err)
		}
	}()
	return nil
}

// startError adds the exit code to a controller's startup error.
func startError(err error) error {
	switch {
	case errors.Is(err, controller.ErrCannotOpen):
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	case core.KindOf(err) == core.Invalid:
		return badConfig(err)
	}
	return err
}
