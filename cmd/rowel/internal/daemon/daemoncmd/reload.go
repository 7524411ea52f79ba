package daemoncmd

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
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
	applied := func(key string) bool { return key == "log.level" || key == "reconfigure.slurm_conf" }
	if later := slices.DeleteFunc(r.started.Changes(loaded), applied); len(later) > 0 {
		r.logger.Warn("changed keys take effect only after a restart", "keys", later)
		notes = append(notes, "restart "+r.started.Name+" to apply "+strings.Join(later, ", "))
	}
	return notes, nil
}

// current returns the configuration that the file has now, or the one of the start while the file is invalid.
func (r *reloader) current() *config.Config {
	if loaded, err := r.load(); err == nil {
		return loaded
	}
	return &r.started
}

// reconfigure is a controller's reload. If it names a slurm.conf, it then calls "scontrol reconfigure" on itself.
func (r *reloader) reconfigure(ctx context.Context) {
	if _, err := r.Reload(); err != nil || r.current().Reconfigure.SlurmConf == "" {
		return
	}
	local, err := client.New([]string{config.SocketPrefix + filepath.Join(r.started.DataDir, controller.SocketName)})
	if err == nil {
		defer local.Close()
		_, err = local.Reload(ctx) // the controller that reads the file logs the notes
	}
	if err != nil {
		r.logger.Error("reconfiguration failed", "error", err)
	}
}

func newReloader(running *config.Config, load func() (*config.Config, error), logger hclog.Logger) *reloader {
	return &reloader{load: load, started: *running, logger: logger}
}

// reloadOnSIGHUP reloads on each SIGHUP until ctx is done.
func reloadOnSIGHUP(ctx context.Context, caught hangup.Signals, running *config.Config, load func() (*config.Config, error), logger hclog.Logger) {
	r := newReloader(running, load, logger)
	caught.Handle(ctx, func() { _, _ = r.Reload() }) // it logs both
}
