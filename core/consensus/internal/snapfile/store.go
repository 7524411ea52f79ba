package snapfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// Store is a raft.SnapshotStore that keeps the newest snapshot open and rewrites its files if they are deleted.
//
// The log before that snapshot is compacted, so followers need it to catch up and the server needs it to restart. A
// new snapshot is not always possible: raft takes none until an entry commits, which may need that follower.
type Store struct {
	raft.SnapshotStore
	dir    string // the snapshots directory
	logger hclog.Logger

	repairing atomic.Bool
	truncated atomic.Bool

	naming sync.Mutex
	named  time.Time // when the last snapshot was created; guarded by naming

	mu     sync.Mutex      // serializes repairs
	newest *pinnedSnapshot // guarded by mu; nil for none
}

// pinnedSnapshot is an open snapshot, which stays readable after its files are deleted.
type pinnedSnapshot struct {
	id    string
	meta  []byte
	state *os.File
	size  int64
}

// newStore pins the newest snapshot, if there is one.
func newStore(store raft.SnapshotStore, dir string, logger hclog.Logger) (*Store, error) {
	s := &Store{SnapshotStore: store, dir: dir, logger: logger}
	list, err := store.List()
	if err == nil && len(list) > 0 {
		err = s.pin(list[0].ID)
	}
	return s, err
}

// pin opens a finished snapshot, unless a newer one is pinned.
func (s *Store) pin(id string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest != nil && slices.Compare(parseName(id), parseName(s.newest.id)) <= 0 {
		return nil
	}
	next := &pinnedSnapshot{id: id}
	if next.meta, err = os.ReadFile(filepath.Join(s.dir, id, metaFile)); err != nil {
		return err
	}
	if next.state, err = os.Open(filepath.Join(s.dir, id, stateFile)); err != nil {
		return err
	}
	if next.size, err = next.state.Seek(0, io.SeekEnd); err != nil {
		return errors.Join(err, next.state.Close())
	}
	s.replace(next)
	return nil
}

// replace closes the pinned snapshot and pins next. The caller holds mu.
func (s *Store) replace(next *pinnedSnapshot) {
	if s.newest != nil {
		_ = s.newest.state.Close() // read only
	}
	s.newest = next
	s.truncated.Store(false)
}

// Close runs a final Repair and closes the pinned snapshot.
func (s *Store) Close() error {
	err := s.Repair()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replace(nil)
	return err
}

// IsRepairing reports whether Repair is writing a snapshot. It is false for a nil Store.
func (s *Store) IsRepairing() bool { return s != nil && s.repairing.Load() }

// IsTruncated reports whether Repair found that the pinned file itself changed size, so that a new snapshot is
// needed. It is false for a nil Store.
func (s *Store) IsTruncated() bool { return s != nil && s.truncated.Load() }

// Repair rewrites the newest snapshot if its files are missing or were replaced.
func (s *Store) Repair() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.newest
	if p == nil || p.isIn(s.dir) || s.isLogStoreMissing() {
		return nil
	}
	if info, err := p.state.Stat(); err != nil || info.Size() != p.size {
		s.truncated.Store(true)
		return err
	}
	s.repairing.Store(true)
	defer s.repairing.Store(false)
	path := filepath.Join(s.dir, p.id)
	if err := p.writeTo(path); err != nil {
		return fmt.Errorf("write deleted snapshot %s back: %w", path, err)
	}
	s.logger.Warn("snapshot files were deleted and have been written back: exclude data_dir from cleanup jobs",
		"path", path)
	return nil
}

// isLogStoreMissing reports whether the log store was deleted too. A snapshot without it blocks the next start.
func (s *Store) isLogStoreMissing() bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(s.dir), datadir.StoreFile))
	return err != nil
}

// isIn reports whether the snapshots directory has both of the snapshot's files.
func (p *pinnedSnapshot) isIn(dir string) bool {
	meta, _ := os.ReadFile(filepath.Join(dir, p.id, metaFile))
	info, err := os.Stat(filepath.Join(dir, p.id, stateFile))
	return err == nil && info.Size() == p.size && bytes.Equal(meta, p.meta)
}

// writeTo durably creates the snapshot's directory. It never recreates a deleted data directory.
func (p *pinnedSnapshot) writeTo(path string) error {
	parent, unfinished := filepath.Dir(path), path+unfinishedSuffix
	for _, dir := range []string{parent, unfinished} {
		if err := os.Mkdir(dir, 0o755); err != nil && !os.IsExist(err) {
			return err
		}
	}
	err := errors.Join(
		writeSynced(filepath.Join(unfinished, stateFile), io.NewSectionReader(p.state, 0, p.size)),
		writeSynced(filepath.Join(unfinished, metaFile), bytes.NewReader(p.meta)),
		datadir.Sync(unfinished))
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(path), os.Rename(unfinished, path),
		datadir.Sync(parent), datadir.Sync(filepath.Dir(parent)))
}

// writeSynced writes a file and flushes it to disk.
func writeSynced(path string, content io.Reader) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Sync(), file.Close())
}

// List runs Repair first. Otherwise raft could send a follower an older snapshot, which the log does not continue.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	if err := s.Repair(); err != nil {
		return nil, err
	}
	return s.SnapshotStore.List()
}

// Create starts a snapshot, which is pinned when its sink is closed.
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	s.naming.Lock()
	// raft names a snapshot after its term, index and millisecond, and fails on a name that is taken.
	time.Sleep(time.Millisecond - time.Since(s.named))
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	s.named = time.Now()
	s.naming.Unlock()
	if err != nil {
		return nil, err
	}
	return &pinningSink{SnapshotSink: sink, store: s}, nil
}

type pinningSink struct {
	raft.SnapshotSink
	store  *Store
	synced bool // raft closes twice
}

// Close fails if the snapshot cannot be pinned, which stops raft from compacting the log.
func (s *pinningSink) Close() error {
	// raft does not sync the snapshot's own directory, which a power cut could therefore leave empty.
	if !s.synced {
		s.synced = true
		if err := datadir.Sync(filepath.Join(s.store.dir, s.ID()+".tmp")); err != nil {
			return errors.Join(err, s.Cancel())
		}
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	return s.store.pin(s.ID())
}
