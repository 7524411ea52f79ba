package daemoncmd

import (
	"context"
	"io"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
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
	if err := check(loaded); err != nil {
		return nil, badConfig(err)
	}
	return loaded, nil
}

func badConfig(err error) error { return &command.ExitError{Code: core.ExitBadConfig, Err: err} }

// newLogger returns a daemon's logger.
func newLogger(c *config.Config, to io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Level:      hclog.LevelFromString(c.Log.Level),
		JSONFormat: c.Log.Format == "json",
		Output:     to,
	})
}

// Configure is for a daemon in another package. It loads the --config file, and reloads it on SIGHUP until ctx is done.
func Configure(ctx context.Context, c *cli.Context, check func(*config.Config) error) (*config.Config, hclog.Logger, error) {
	loaded, err := loadConfig(c, check)
	if err != nil {
		return nil, nil, err
	}
	logger := newLogger(loaded, c.App.ErrWriter)
	reloadOnSIGHUP(ctx, c, loaded, check, logger)
	return loaded, logger, nil
}
