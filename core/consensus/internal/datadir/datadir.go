// Package datadir provides the directory lock, file names and corruption reports that the log store and the
// snapshot store share.
package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/google/renameio/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/internal/flock"
)

// ErrLocked reports that another process uses the data directory.
var ErrLocked = errors.New("locked by another process")

// Names within a data directory.
const (
	StoreFile    = "raft.db"
	SnapshotsDir = "snapshots" // fixed by raft.FileSnapshotStore
)

// LockTimeout is how long Lock waits for a previous process to exit.
const LockTimeout = time.Second

// CreateAndLock creates dir if necessary and locks it like Lock.
func CreateAndLock(dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	return Lock(dir)
}

// Lock takes an exclusive flock on an existing directory until release is called or the process exits. If the lock
// is still taken after LockTimeout, the error wraps ErrLocked.
func Lock(dir string) (release func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err = flock.Exclusive(f, LockTimeout); err == nil {
		return func() { _ = f.Close() }, nil
	}
	_ = f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = ErrLocked
	}
	return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
}

// Sync fsyncs a directory, making the creation and renaming of its files durable.
func Sync(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // read only
	return f.Sync()
}

// WriteFile atomically and durably replaces a small, world-readable file.
func WriteFile(path string, data []byte) error {
	dir := filepath.Dir(path)
	if err := renameio.WriteFile(path, data, 0o644, renameio.WithTempDir(dir)); err != nil {
		return err
	}
	return Sync(dir) // renameio syncs only the file
}
