package daemoncmd

import (
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/config"
)

// containerSettings returns the containers block in the form that reaches jobs.
func containerSettings(c config.Containers) containerenv.Settings {
	return containerenv.Settings{
		CacheDir: c.CacheDir, CacheSize: int64(c.CacheSize), ImageDirs: c.ImageDirs, Registries: c.Registries,
		Mirrors: c.Mirrors, CAFiles: c.CAFiles,
	}
}
