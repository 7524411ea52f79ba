package daemoncmd

import (
	"io"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

func configFlag() cli.Flag {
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
