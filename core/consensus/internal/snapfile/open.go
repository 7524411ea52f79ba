// Package snapfile encodes, stores and verifies Raft snapshots. The state inside them is opaque here.
//
// Write and NewReader implement the format, which backups use too. Open returns the store of a running server.
// List, Stat and Verify read a data directory without modifying it. Package consensus decides when to take
// snapshots.
package snapfile

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// retained is the number of snapshots kept: the newest, and the previous one for diagnosis.
const retained = 2

// Open opens the snapshots of a data directory that the caller has locked. It removes unfinished snapshots, and
// fails if the newest one has corrupt metadata or the wrong size. The caller closes the store.
func Open(dir string, logger hclog.Logger) (*Store, error) {
	if err := removeUnfinished(dir, logger); err != nil {
		return nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, retained, logger.Named("snapshot"))
	if err = cmp.Or(err, datadir.Sync(dir)); err != nil { // the snapshots directory may be new
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := checkSnapshots(dir, logger); err != nil {
		return nil, err
	}
	return newStore(files, filepath.Join(dir, datadir.SnapshotsDir), logger)
}

// checkSnapshots fails if the newest snapshot is corrupt, and only warns about older ones. raft skips unreadable
// snapshots and would silently start from an older or empty state.
func checkSnapshots(dir string, logger hclog.Logger) error {
	names, _, err := List(dir)
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	for i, name := range names {
		var report datadir.Report
		Stat(dir, name, &report)
		switch err := report.Err(); {
		case err != nil && i == 0:
			return fmt.Errorf("open %s: %w", dir, err)
		case err != nil:
			logger.Warn("an old snapshot is corrupt but no longer needed", "error", err)
		}
	}
	return nil
}

// removeUnfinished deletes snapshots that a crash left partly written. raft only warns about them.
func removeUnfinished(dir string, logger hclog.Logger) error {
	unfinished, err := filepath.Glob(filepath.Join(dir, datadir.SnapshotsDir, "*.tmp"))
	if err != nil {
		return err
	}
	for _, path := range unfinished {
		logger.Info("removing unfinished snapshot", "path", path)
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove unfinished snapshot: %w", err)
		}
	}
	return nil
}
