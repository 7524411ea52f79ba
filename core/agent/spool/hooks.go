package spool

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func (s *Spool) hooksFile() string { return filepath.Join(s.dir, "hooks") }

// PublishHooks stores the agent's hooks for the shims of jobs that an earlier agent has started. After an error, those
// keep the hooks of their start.
func (s *Spool) PublishHooks(hooks *wire.Hooks) error {
	data, err := proto.Marshal(hooks)
	if err == nil {
		err = s.WithRoom(func() error { return renameio.WriteFile(s.hooksFile(), data, 0o600, renameio.WithTempDir(s.dir)) })
	}
	if err == nil {
		return nil
	}
	if stale := os.Remove(s.hooksFile()); !errors.Is(stale, fs.ErrNotExist) {
		return errors.Join(err, stale)
	}
	return err
}

// Hooks returns what PublishHooks has stored, or nil.
func (s *Spool) Hooks() *wire.Hooks {
	hooks := new(wire.Hooks)
	data, err := os.ReadFile(s.hooksFile())
	if err != nil || proto.Unmarshal(data, hooks) != nil {
		return nil
	}
	return hooks
}
