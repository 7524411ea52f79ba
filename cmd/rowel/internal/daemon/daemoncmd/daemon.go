package daemoncmd

import (
	"context"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/agentcert"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/supervisor"
)

// ConfigFlag returns the --config flag.
func ConfigFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "config", Aliases: []string{"f"},
		Usage: "`FILE` configuration file; see config.hcl.example (default: built-in settings)",
	}
}

// loadConfig loads the --config file, or the defaults, and validates it with check. Errors have exit code 78.
func loadConfig(c *cli.Context, check func(*config.Config) error) (*config.Config, error) {
	loaded := config.Default()
	if path := c.String("config"); path != "" {
		var err error
		if loaded, err = config.Load(path); err != nil {
			return nil, badConfig(err)
		}
	}
	agentcert.UseEnrolledName(loaded)
	if err := check(loaded); err != nil {
		return nil, badConfig(err)
	}
	return loaded, nil
}

// loadDaemonConfig is loadConfig for a daemon's start. A signal meanwhile ends the daemon with code 0, even if the file hangs.
func loadDaemonConfig(ctx context.Context, c *cli.Context, check func(*config.Config) error) (*config.Config, error) {
	ctx, finish := catchStops(ctx)
	loaded, err := awaitUnlessStopped(ctx, hclog.NewNullLogger(), func() (*config.Config, error) { return loadConfig(c, check) })
	if wasStopped := finish(); wasStopped {
		return nil, &command.ExitError{Code: core.ExitOK}
	}
	return loaded, err
}

func badConfig(err error) error { return &command.ExitError{Code: core.ExitBadConfig, Err: err} }

// queueStderr keeps a daemon from waiting for its standard error, also with the error that ends it. The command framework
// flushes the queue.
func queueStderr(c *cli.Context) *supervisor.LogQueue {
	queue := supervisor.NewLogQueue(c.App.ErrWriter)
	c.App.ErrWriter = queue
	return queue
}

// newLogger returns a daemon's logger.
func newLogger(c *config.Config, to *supervisor.LogQueue) hclog.Logger {
	return to.Logger(hclog.LoggerOptions{Level: hclog.LevelFromString(c.Log.Level), JSONFormat: c.Log.Format == "json"})
}

// Configure is for a daemon in another package. It loads the --config file, and reloads it on SIGHUP until ctx is done.
func Configure(ctx context.Context, c *cli.Context, check func(*config.Config) error) (*config.Config, hclog.Logger, error) {
	reloads := hangup.Catch()
	stderr := queueStderr(c)
	loaded, err := loadDaemonConfig(ctx, c, check)
	if err != nil {
		return nil, nil, err
	}
	logger := newLogger(loaded, stderr)
	reloadOnSIGHUP(ctx, reloads, loaded, func() (*config.Config, error) { return loadConfig(c, check) }, logger)
	return loaded, logger, nil
}
