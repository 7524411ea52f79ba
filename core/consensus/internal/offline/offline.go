// Package offline inspects, verifies and recovers the data directory of a stopped controller, for the "rowel raft"
// commands. Package consensus exports its types under the same names, so their fields and methods are public API.
package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
)

// ErrNoStore is wrapped by the error of Open if the directory holds no store.
var ErrNoStore = errors.New("contains no controller data")

type dialer func(ctx context.Context, address string) (net.Conn, error)

// Offline is the data directory of a stopped server. It is locked, and no file in it is opened for writing.
type Offline struct {
	dir     string
	meaning Meaning
	release func()
	dial    dialer
}

// Meaning decodes the commands and states in a store.
type Meaning struct {
	Level uint32 // the feature level that this version knows; default 1
	// Machine returns an empty state machine.
	Machine func() fsm.Machine
	// Renew, if set, keeps a recovered machine from reissuing the IDs that lost entries may have issued.
	Renew func(fsm.Machine)
	// Command names the command in data, as Machine.Apply gets it.
	Command func(data []byte) (string, error)
}

// Open locks the directory that holds raft.db, or the data_dir above it. PlanRecovery calls the old peers with dial.
func Open(dir string, meaning Meaning, dial dialer) (*Offline, error) {
	dir, err := locateStore(dir)
	if err != nil {
		return nil, err
	}
	release, err := datadir.Lock(dir)
	if err != nil {
		return nil, err
	}
	return &Offline{dir: dir, meaning: meaning, release: release, dial: dial}, nil
}

// Dir returns the directory that holds the store.
func (o *Offline) Dir() string { return o.dir }

// Close unlocks the directory.
func (o *Offline) Close() { o.release() }

// locateStore finds the store in dir or dir/raft. Snapshots without a log count as a corrupt store.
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
