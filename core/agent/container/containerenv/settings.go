package containerenv

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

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

	StallTimeout time.Duration `json:"stall_timeout"` // of a registry that sends nothing

	// The defaults of a job's options.
	RemapRoot  *bool    `json:"remap_root"` // nil: only under runc
	Writable   *bool    `json:"writable"`   // nil: unless the image is a directory
	MountHome  bool     `json:"mount_home"`
	Entrypoint bool     `json:"entrypoint"`
	Unshare    []string `json:"unshare"`

	RootHome   bool   `json:"root_home"`   // a remapped user's home directory is /root
	DropLocale bool   `json:"drop_locale"` // the job's LANG, LANGUAGE and LC_ALL do not enter containers
	Scope      string `json:"scope"`       // of container names: "job" or "global"
	DataDir    string `json:"data_dir"`    // has the layers of global containers
}

// DefaultSettings returns the settings of an empty containers block.
func DefaultSettings() Settings {
	return Settings{CacheSize: 100 << 30, StallTimeout: 30 * time.Second, Scope: "job", DataDir: "/var/tmp"}
}

// SettingsFile returns the path of the settings in a spool directory.
func SettingsFile(spool string) string { return filepath.Join(spool, "containers.json") }

// Progress is "1" for the tasks of an srun that can show the progress of a pull on a terminal.
const Progress = "ROWEL_CONTAINER_PROGRESS"

// InJob reports whether this process belongs to a job on this node.
func InJob() bool { return jobSpool() != "" }

// jobSpool asks the shim among the ancestors first, because a job can change its variables.
func jobSpool() string {
	if spool := localsock.ShimSpool("/proc", os.Getppid()); spool != "" {
		return spool
	}
	if record := os.Getenv(localsock.RecordVariable); record != "" {
		return filepath.Dir(filepath.Dir(record))
	}
	return ""
}

// NodeSettings returns the settings of the agent that runs this process's job. Outside a job, and under an agent that
// wrote none, they are the defaults.
func NodeSettings() (Settings, error) {
	settings, spool := DefaultSettings(), jobSpool()
	if spool == "" {
		return settings, nil
	}
	path := SettingsFile(spool)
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
