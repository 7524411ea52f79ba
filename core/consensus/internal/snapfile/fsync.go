package snapfile

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// durableStore adds a missing fsync to raft.FileSnapshotStore. raft syncs a snapshot's files and the snapshots
// directory, but not the snapshot's own directory, which a power cut could therefore leave empty.
type durableStore struct {
	raft.SnapshotStore
	dir string // the snapshots directory
}

func openDurableStore(dir string, logger hclog.Logger) (*durableStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, retained, logger)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := datadir.Sync(dir); err != nil { // the snapshots directory may be new
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return &durableStore{SnapshotStore: files, dir: filepath.Join(dir, datadir.SnapshotsDir)}, nil
}

func (s *durableStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	return &durableSink{SnapshotSink: sink, dir: filepath.Join(s.dir, sink.ID()+".tmp")}, nil
}

type durableSink struct {
	raft.SnapshotSink
	dir  string // the snapshot's temporary directory
	done bool
}

func (s *durableSink) Close() error {
	if s.done { // raft closes twice
		return nil
	}
	s.done = true
	if err := datadir.Sync(s.dir); err != nil {
		return errors.Join(err, s.Cancel())
	}
	return s.SnapshotSink.Close()
}
