package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// publishContainerSettings writes the node's container settings to the spool, and creates the parent of the users'
// image caches. A failure concerns only jobs with containers, so the agent runs on.
func (a *Agent) publishContainerSettings() {
	settings := a.cfg.Containers
	if settings == nil {
		return
	}
	text, err := json.Marshal(settings)
	if err == nil {
		err = a.spool.WithRoom(func() error {
			return renameio.WriteFile(containerenv.SettingsFile(a.spool.Dir()), text, 0o644,
				renameio.WithStaticPermissions(0o644), renameio.WithTempDir(a.spool.Dir()))
		})
	}
	if err != nil {
		a.logger.Error("container settings not written: jobs use the previous ones", "error", err)
	}
	if settings.CacheDir == "" {
		return
	}
	go func() { // the directory may be on a network file system that hangs
		err := os.Mkdir(settings.CacheDir, 0o700)
		if err == nil {
			err = os.Chmod(settings.CacheDir, fs.ModeSticky|0o777)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			a.logger.Warn("image cache directory not created: create it with mode 1777", "error", err)
		}
	}()
}
