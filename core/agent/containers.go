package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
)

// publishContainerSettings writes the node's container settings to the spool, and creates the parents of the users'
// directories. A failure concerns only jobs with containers, so the agent runs on.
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
	if settings.CacheDir != "" {
		go a.makeUsersDir("containers.cache_dir", settings.CacheDir) // it may be on a network file system that hangs
	}
	if settings.Scope == "global" {
		go a.makeUsersDir("containers.data_dir", settings.DataDir)
	}
}

// makeUsersDir creates a directory in which each user can create their own.
func (a *Agent) makeUsersDir(key, dir string) {
	err := os.MkdirAll(filepath.Dir(dir), 0o755)
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err == nil {
		err = os.Chmod(dir, fs.ModeSticky|0o777)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		a.logger.Warn("directory not created: create it with mode 1777", "key", key, "error", err)
	}
}
