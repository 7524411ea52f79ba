package snapfile

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// snapshotsKept is how many snapshots stay on disk: the newest, and one to look at.
const snapshotsKept = 2

// Open opens the snapshots of a data directory that the caller has locked. It removes unfinished snapshots, and
// fails if the newest one has corrupt metadata or the wrong size. The caller closes the store.
func Open(dir string, logger hclog.Logger) (*Store, error) {
	if err := reapUnfinished(dir, logger); err != nil {
		return nil, err
	}
	files, err := openSnapshots(dir, logger.Named("snapshot"))
	if err != nil {
		return nil, err
	}
	if err := checkSnapshots(dir, logger); err != nil {
		return nil, err
	}
	return keepSnapshots(files, logger)
}

// checkSnapshots refuses a directory in which the newest snapshot's description or length
// is not what was written: raft passes over the snapshots it cannot read, and would start
// from an older state, or none, as if whole. An older one is only told.
func checkSnapshots(dir string, logger hclog.Logger) error {
	names, _, err := List(dir)
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	for i, name := range names {
		var found datadir.Report
		Stat(dir, name, &found)
		switch err := found.Err(); {
		case err != nil && i == 0:
			return fmt.Errorf("open %s: %w", dir, err)
		case err != nil:
			logger.Warn("an old snapshot is damaged, nothing depends on it", "error", err)
		}
	}
	return nil
}

// reapUnfinished removes what a crash left of snapshots that were being written: they
// were never complete, and raft only warns about them.
func reapUnfinished(dir string, logger hclog.Logger) error {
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
