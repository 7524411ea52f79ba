package daemoncmd

import (
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/config"
)

// packagedConfig is the file that the systemd units name.
const packagedConfig = "/etc/rowel/config.hcl"

// LoadContainerSettings returns the containers block of a file. Without one it returns the agent's within a job, and
// otherwise that of the packaged configuration, if the user can read it.
func LoadContainerSettings(path string) (containerenv.Settings, error) {
	if path == "" {
		if path = packagedConfig; containerenv.InJob() || unix.Access(path, unix.R_OK) != nil {
			return containerenv.NodeSettings()
		}
	}
	loaded, err := config.Load(path)
	if err != nil {
		return containerenv.Settings{}, badConfig(err)
	}
	return containerSettings(withStoredSettings(loaded, config.AgentDaemon).Containers), nil
}

// containerSettings returns the containers block in the form that reaches jobs.
func containerSettings(c config.Containers) containerenv.Settings {
	return containerenv.Settings{
		CacheDir: c.CacheDir, CacheSize: int64(c.CacheSize), ImageDirs: c.ImageDirs, Registries: c.Registries,
		Mirrors: c.Mirrors, CAFiles: c.CAFiles, StallTimeout: c.StallTimeout,
		RemapRoot: c.RemapRoot, Writable: c.Writable, MountHome: c.MountHome, Entrypoint: c.Entrypoint, Unshare: c.Unshare,
		RootHome: c.RootHome, DropLocale: c.DropLocale, Scope: c.Scope, DataDir: c.DataDir,
	}
}
