package sharedconf

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core/config"
)

// SourceName stands for the shared settings where a message names a file.
const SourceName = "shared settings"

// Version is one version of the shared settings.
type Version struct {
	ID     string `json:"id"`
	Number uint64 `json:"number"`
	Text   string `json:"text"`
}

// Refusal says why a daemon does not run a version.
type Refusal struct {
	Number uint64 `json:"number"`
	Reason string `json:"reason"`
}

// Stored is a daemon's copy, with which it starts while the controllers are unreachable.
type Stored struct {
	Good *Version `json:"good,omitempty"` // the last one that the daemon has run; nil: none
	Next *Version `json:"next,omitempty"` // for the next start

	// Starting is set from the beginning of a start with Next until its success. A start that finds it returns to Good.
	Starting bool     `json:"starting,omitempty"`
	Refused  *Refusal `json:"refused,omitempty"`
}

// Path returns the file of a daemon's copy. Every user may read it, because commands such as "rowel image" do.
func Path(local *config.Config, daemon config.Daemon) string {
	dir := local.Spool()
	if daemon == config.ControllerDaemon {
		dir = local.DataDir
	}
	return filepath.Join(dir, "shared-settings.json")
}

// Read returns a daemon's copy. The error is fs.ErrNotExist if the daemon has never asked the cluster.
func Read(path string) (s Stored, _ error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return Stored{}, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return s, nil
}

// Encode returns the contents of the file.
func (s Stored) Encode() []byte {
	text, _ := json.Marshal(s) // it cannot fail for these types
	return append(text, '\n')
}

func (s Stored) write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return command.ReplaceFile(path, s.Encode(), 0o644)
}

// parse returns the document of a version. nil has no settings.
func (v *Version) parse() (*config.Shared, error) {
	if v == nil {
		return config.ParseShared(SourceName, nil)
	}
	return config.ParseShared(SourceName, []byte(v.Text))
}

// apply returns a daemon's settings with a version, which may be nil.
func (v *Version) apply(local *config.Config, daemon config.Daemon) (*config.Config, error) {
	shared, err := v.parse()
	if err != nil {
		return nil, err
	}
	return local.WithShared(shared, daemon)
}

// Effective returns the settings that a daemon with a file runs. It is for commands beside that daemon.
func Effective(local *config.Config, daemon config.Daemon) (*config.Config, error) {
	if !local.SharedSettings {
		return local, nil
	}
	stored, err := Read(Path(local, daemon))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return stored.Good.apply(local, daemon)
}
