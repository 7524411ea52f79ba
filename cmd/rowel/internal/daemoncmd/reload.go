package daemoncmd

import (
	"context"
	"os"
	"os/signal"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/config"
)

// reloadOnSIGHUP reloads the --config file on each SIGHUP until ctx is done. It applies the log level and logs the
// changed keys that need a restart. An invalid file changes nothing. Certificates are reloaded separately.
func reloadOnSIGHUP(ctx context.Context, c *cli.Context, running *config.Config, check func(*config.Config) error, logger hclog.Logger) {
	started := *running // copied because the caller may modify it
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, unix.SIGHUP)
	go func() {
		defer signal.Stop(hangups)
		for {
			select {
			case <-ctx.Done():
				return
			case <-hangups:
			}
			loaded, err := loadConfig(c, check)
			if err != nil {
				logger.Error("configuration reload failed, keeping the previous configuration", "error", err)
				continue
			}
			logger.SetLevel(hclog.LevelFromString(loaded.Log.Level))
			logger.Info("configuration reloaded", "log_level", loaded.Log.Level)
			later := slices.DeleteFunc(started.Changes(loaded), func(key string) bool { return key == "log.level" })
			if len(later) > 0 {
				logger.Warn("changed keys take effect only after a restart", "keys", later)
			}
		}
	}()
}
