package daemoncmd

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/reconfigure"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/supervisor"
)

// Controller returns the command "rowel controller".
func Controller() *cli.Command {
	return &cli.Command{
		Name:     "controller",
		Category: command.CategoryDaemons,
		Usage:    "run a controller",
		Description: command.Manual(`Replicates the cluster's state, serves the API, and schedules jobs while it is the
leader. Stays in the foreground and logs to standard error. On SIGTERM it becomes unready, transfers leadership
and exits. It also exits when it is removed from the cluster, unless raft.on_removed is "wait".`,
			`rowel controller --config /etc/rowel/config.hcl`,
			"0 stopped by a signal, or removed from the cluster", command.ExitUsage,
			"69 a port is in use, or a required resource is unavailable",
			"70 the Raft core failed: restart the controller",
			"73 the data directory cannot be created, or is locked or corrupt",
			"75 under systemd, to apply the shared settings: the unit starts it again",
			"78 invalid configuration"),
		Flags:  []cli.Flag{ConfigFlag()},
		Before: command.Args(0, 0),
		Action: runController,
	}
}

const (
	flushTime      = time.Second            // for the log, at a stop
	flushTimeFatal = 200 * time.Millisecond // likewise when the core has failed
)

func runController(c *cli.Context) error {
	reloads := hangup.Catch()
	stderr := queueStderr(c)
	loaded, err := loadDaemonConfig(c.Context, c, (*config.Config).CheckController)
	if err != nil {
		return err
	}
	guardLogger, self := newLogger(loaded, stderr), newRestarter(stderr)
	// The guard is a parent process that turns an unrecoverable crash into exit code 70 and serves probes even when
	// the child is busy.
	guarded, err := supervisor.GuardWith(supervisor.GuardOptions{
		Logger: guardLogger, CrashCode: core.ExitCoreDied, Stderr: stderr,
		FrozenAfter: 2 * max(loaded.Raft.StallTimeout, 5*time.Second), // twice the silence after which /livez fails
		Prepare:     func(reports io.Reader) error { return serveProbes(c.Context, loaded, reports, guardLogger) },
	})
	diedOfSignal := guarded.Code == 128+int(unix.SIGTERM) || guarded.Code == 128+int(unix.SIGINT) // before it could handle one
	if guarded.Stopped && (guarded.Code == core.ExitRestart || diedOfSignal) {
		return nil
	}
	// systemd has heard that the controller stops, and its watchdog would not wait for a long start.
	if guarded.Code == core.ExitRestart && os.Getenv("NOTIFY_SOCKET") == "" {
		return self.restart()
	}
	if guarded.IsParent || err != nil {
		return errors.Join(err, command.ExitWith(guarded.Code))
	}
	log := supervisor.NewLogQueue(guarded.Log)
	err = serveController(c, loaded, guarded, reloads, log)
	log.Flush(flushTime)
	guarded.Farewell(command.ExitCode(err)) // a thread that hangs may keep this process from ending
	return err
}

// serveController is the guarded child.
func serveController(c *cli.Context, local *config.Config, guarded supervisor.Guarded, reloads hangup.Signals, log *supervisor.LogQueue) error {
	ctx, stop := command.SignalContext(c.Context)
	defer stop()
	settings, err := follow(ctx, c, local, config.ControllerDaemon, (*config.Config).CheckController, newLogger(local, log))
	if err != nil {
		return nil // stopped while it waited
	}
	logger := newLogger(settings.Config, log)
	err = settings.finish(ctx, runReplica(ctx, c.App.Version, settings, guarded, reloads, log, logger), logger)
	if errors.Is(err, errRestart) {
		logger.Info(errRestart.Error())
		return command.ExitWith(core.ExitRestart)
	}
	return err
}

func runReplica(
	ctx context.Context, version string, settings *following, guarded supervisor.Guarded,
	reloads hangup.Signals, log *supervisor.LogQueue, logger hclog.Logger,
) error {
	loaded := settings.Config
	reloader := newReloader(loaded, settings.reload, logger)
	reloads.Handle(ctx, func() { reloader.reconfigure(ctx) })
	loaded.Probes.Enabled = false // the parent owns the probe port
	replica, err := openController(ctx, loaded, version, logger)
	if err != nil && ctx.Err() != nil {
		return nil // stopped while it waited
	}
	if err != nil {
		return startError(err)
	}
	defer replica.Close()
	if err := linkCommands(loaded, replica.CommandsDir()); err != nil {
		return err
	}
	replica.Reports, replica.Reload, replica.DroppedLogLines = guarded.Reports, reloader.Reload, log.Dropped
	replica.Exit = func(code int) {
		log.Flush(flushTimeFatal)
		guarded.Exit(code)
	}
	replica.SlurmConf = &reconfigure.Source{
		Running: &reloader.started, Current: reloader.current, Logger: logger.Named("reconfigure"),
	}
	replica.CompileInChild(compilePluginName)
	var sync sharedconf.Sync
	if follower := settings.follower; follower != nil {
		if sync, err = syncOnSocket(ctx, loaded); err != nil {
			return err
		}
		replica.Settled = follower.Settled()
		replica.LacksFiles = follower.Lacks
		replica.SettingsVersion = func() uint64 { return follower.Report().GetRunning() }
		follower.Started()
	}
	return startError(settings.serve(ctx, sync, sharedconf.ControllerInterval, replica.Run)) // plugins.policy is compiled after the start
}

func openController(ctx context.Context, c *config.Config, version string, logger hclog.Logger) (*controller.Controller, error) {
	return awaitUnlessStopped(ctx, logger, func() (replica *controller.Controller, err error) {
		err = pki.AwaitClock(ctx, logger, func() (err error) {
			replica, err = controller.New(ctx, c, version, logger)
			return err
		})
		if err == nil {
			replica.BackupKeys = backupkey.Open(c, logger.Named("backup"))
		}
		return replica, err
	})
}

// serveProbes serves the health that the controller reports on the probe port, if probes are enabled, until the
// process exits.
func serveProbes(ctx context.Context, c *config.Config, reports io.Reader, logger hclog.Logger) error {
	relay := probe.NewRelay()
	relay.Tolerate(c.Raft.HeartbeatTimeout*3/2, c.Raft.StallTimeout)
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
			logger.Error("probe server stopped", "error", err)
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
