package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// ErrNoStore is in the chain of OpenOffline's error when the directory is none of a
// server.
var ErrNoStore = errors.New("contains no controller data")

// Offline is the data directory of a server that does not run. It is locked, so that the
// server cannot start meanwhile, and no file in it is opened for writing.
type Offline struct {
	dir     string
	meaning Meaning
	release func()
	dial    dialer
}

// Meaning says what the bytes in a store mean, which this package does not know.
type Meaning struct {
	Level uint32 // the feature level that this version knows; default 1
	// Machine makes an empty state machine.
	Machine func() Machine
	// Renew changes a machine whose newest entries may be lost, so that what those gave out
	// is not given out again. nil: there is nothing to change.
	Renew func(Machine)
	// Command names the command in data, as Machine.Apply gets it.
	Command func(data []byte) (string, error)
}

// OpenOffline locks the directory that holds raft.db and snapshots, or the data_dir above
// it. The error has ErrLocked in its chain when a server runs there, and ErrNoStore when
// none ever did; nothing is made. The caller closes what it gets.
func OpenOffline(dir string, meaning Meaning) (*Offline, error) {
	dir, err := locateStore(dir)
	if err != nil {
		return nil, err
	}
	release, err := datadir.Lock(dir)
	if err != nil {
		return nil, err
	}
	return &Offline{dir: dir, meaning: meaning, release: release, dial: dialTCP}, nil
}

// Dir returns the directory that holds the store.
func (o *Offline) Dir() string { return o.dir }

// Close lets a server start again.
func (o *Offline) Close() { o.release() }

// locateStore finds the store in dir, or in dir/raft, where a controller keeps it. What
// is left of one counts: snapshots without a log are damage, and worth a look.
func locateStore(dir string) (string, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoStore, err)
	}
	if !info.IsDir() {
		return "", fmt.Errorf("%s is a file and %w: specify the data_dir of a controller", dir, ErrNoStore)
	}
	for _, candidate := range []string{dir, filepath.Join(dir, "raft")} {
		for _, name := range []string{datadir.StoreFile, datadir.SnapshotsDir} {
			switch _, err := os.Stat(filepath.Join(candidate, name)); {
			case err == nil:
				return candidate, nil
			case !errors.Is(err, fs.ErrNotExist):
				return "", err
			}
		}
	}
	return "",
		fmt.Errorf("%s %w (neither %s nor raft/%[3]s exists): specify the data_dir of a controller", dir, ErrNoStore, datadir.StoreFile)
}
