package snapfile

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// durableSnapshots is raft's FileSnapshotStore with a gap closed. That one fsyncs a
// snapshot's two files, renames their directory and fsyncs the one above, but never the
// directory that holds the two: POSIX allows a power cut to leave it empty.
type durableSnapshots struct {
	raft.SnapshotStore
	dir string // where snapshots are
}

func openSnapshots(dir string, logger hclog.Logger) (*durableSnapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := datadir.Sync(dir); err != nil { // it may just have got its snapshots directory
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	return &durableSnapshots{SnapshotStore: files, dir: filepath.Join(dir, datadir.SnapshotsDir)}, nil
}

func (s *durableSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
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
	dir  string // of the unfinished snapshot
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
