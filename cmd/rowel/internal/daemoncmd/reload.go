package daemoncmd

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// reloader reloads the --config file. Certificates are reloaded separately.
type reloader struct {
	load    func() (*config.Config, error)
	started config.Config // a copy, because the daemon may modify its own
	logger  hclog.Logger
}

// Reload applies the log level and reports the changed keys that need a restart. An invalid file changes nothing.
func (r *reloader) Reload() (notes []string, err error) {
	loaded, err := r.load()
	if err != nil {
		r.logger.Error("configuration reload failed, keeping the previous configuration", "error", err)
		return nil, core.Errorf(core.Invalid, "%s keeps its previous configuration: %v", r.started.Name, err)
	}
	r.logger.SetLevel(hclog.LevelFromString(loaded.Log.Level))
	r.logger.Info("configuration reloaded", "log_level", loaded.Log.Level)
	if later := slices.DeleteFunc(r.started.Changes(loaded), func(key string) bool { return key == "log.level" }); len(later) > 0 {
		r.logger.Warn("changed keys take effect only after a restart", "keys", later)
		notes = append(notes, "restart "+r.started.Name+" to apply "+strings.Join(later, ", "))
	}
	return notes, nil
}

// reloadOnSIGHUP reloads on each SIGHUP until ctx is done.
func reloadOnSIGHUP(
	ctx context.Context, c *cli.Context, running *config.Config, check func(*config.Config) error, logger hclog.Logger,
) *reloader {
	r := &reloader{func() (*config.Config, error) { return loadConfig(c, check) }, *running, logger}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, unix.SIGHUP)
	go func() {
		defer signal.Stop(hangups)
		for {
			select {
			case <-ctx.Done():
				return
			case <-hangups:
				_, _ = r.Reload() // it logs both
			}
		}
	}()
	return r
}
