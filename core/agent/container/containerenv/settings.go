package containerenv

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

// Settings are the containers block of a node's configuration. The agent writes them to its spool, where the processes
// of its jobs read them.
type Settings struct {
	CacheDir   string            `json:"cache_dir"`  // has a directory for each user; empty: the user's own cache directory
	CacheSize  int64             `json:"cache_size"` // bytes per user; 0: unlimited
	ImageDirs  []string          `json:"image_dirs"` // with the site's images
	Registries []string          `json:"registries"` // permitted; nil: all
	Mirrors    map[string]string `json:"mirrors"`    // by registry
	CAFiles    []string          `json:"ca_files"`   // trusted besides the system's CAs
}

// DefaultSettings returns the settings of an empty containers block.
func DefaultSettings() Settings { return Settings{CacheSize: 100 << 30} }

// SettingsFile returns the path of the settings in a spool directory.
func SettingsFile(spool string) string { return filepath.Join(spool, "containers.json") }

// NodeSettings returns the settings of the agent that runs this process's job. Outside a job, and under an agent that
// wrote none, they are the defaults.
func NodeSettings() (Settings, error) {
	settings := DefaultSettings()
	record := os.Getenv(localsock.RecordVariable)
	if record == "" {
		return settings, nil
	}
	path := SettingsFile(filepath.Dir(filepath.Dir(record)))
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return settings, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &settings)
	}
	if err != nil {
		return settings, fmt.Errorf("read the node's container settings %s: %w", path, err)
	}
	return settings, nil
}
