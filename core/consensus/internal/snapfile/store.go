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

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// snapshotKeeper holds the newest snapshot's file open and writes the snapshot back if it is deleted. The log
// before a snapshot is gone, so without it a leader cannot catch a follower up and no member can restart.
// Taking a new snapshot is no substitute: raft refuses one until an entry commits, which may need that follower.
type Store struct {
	raft.SnapshotStore
	dir    string // the snapshots directory
	logger hclog.Logger

	repairing atomic.Bool
	truncated atomic.Bool // the open file itself changed size: only a new snapshot helps

	turn   sync.Mutex    // serializes repairs
	newest *openSnapshot // guarded by turn; nil for none
}

// openSnapshot is a snapshot that outlives the deletion of its files.
type openSnapshot struct {
	id    string
	meta  []byte
	state *os.File
	size  int64
}

// keepSnapshots wraps the snapshot store of a data directory. The caller releases the keeper.
func keepSnapshots(store *durableSnapshots, logger hclog.Logger) (*Store, error) {
	k := &Store{SnapshotStore: store, dir: store.dir, logger: logger}
	list, err := store.List()
	if err == nil && len(list) > 0 {
		err = k.hold(list[0].ID)
	}
	return k, err
}

// hold opens a finished snapshot, unless a newer one is held.
func (k *Store) hold(id string) (err error) {
	k.turn.Lock()
	defer k.turn.Unlock()
	if k.newest != nil && slices.Compare(nameNumbers(id), nameNumbers(k.newest.id)) <= 0 {
		return nil
	}
	next := &openSnapshot{id: id}
	if next.meta, err = os.ReadFile(filepath.Join(k.dir, id, snapshotMetaFile)); err != nil {
		return err
	}
	if next.state, err = os.Open(filepath.Join(k.dir, id, snapshotStateFile)); err != nil {
		return err
	}
	if next.size, err = next.state.Seek(0, io.SeekEnd); err != nil {
		return errors.Join(err, next.state.Close())
	}
	k.replace(next)
	return nil
}

// replace closes the held snapshot. The caller holds turn.
func (k *Store) replace(next *openSnapshot) {
	if k.newest != nil {
		_ = k.newest.state.Close() // read only
	}
	k.newest = next
	k.truncated.Store(false)
}

// release repairs the snapshot a last time and closes it.
func (k *Store) Close() error {
	err := k.Repair()
	k.turn.Lock()
	defer k.turn.Unlock()
	k.replace(nil)
	return err
}

// isRepairing and isTruncated accept the nil keeper of a member without a disk.
func (k *Store) IsRepairing() bool { return k != nil && k.repairing.Load() }
func (k *Store) IsTruncated() bool { return k != nil && k.truncated.Load() }

// repair writes the newest snapshot back if its files are not in place.
func (k *Store) Repair() error {
	k.turn.Lock()
	defer k.turn.Unlock()
	s := k.newest
	if s == nil || s.isIn(k.dir) || k.isStoreGone() {
		return nil
	}
	if info, err := s.state.Stat(); err != nil || info.Size() != s.size {
		k.truncated.Store(true)
		return err
	}
	k.repairing.Store(true)
	defer k.repairing.Store(false)
	path := filepath.Join(k.dir, s.id)
	if err := s.writeTo(path); err != nil {
		return fmt.Errorf("write deleted snapshot %s back: %w", path, err)
	}
	k.logger.Warn("snapshot files were deleted and have been written back: exclude data_dir from cleanup jobs", "path", path)
	return nil
}

// isStoreGone reports whether the log store is deleted too. A snapshot without it would block the next start.
func (k *Store) isStoreGone() bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(k.dir), datadir.StoreFile))
	return err != nil
}

// isIn reports whether the snapshots directory has both of the snapshot's files.
func (s *openSnapshot) isIn(dir string) bool {
	meta, _ := os.ReadFile(filepath.Join(dir, s.id, snapshotMetaFile))
	info, err := os.Stat(filepath.Join(dir, s.id, snapshotStateFile))
	return err == nil && info.Size() == s.size && bytes.Equal(meta, s.meta)
}

// writeTo durably creates the snapshot's directory. It never recreates a deleted data directory.
func (s *openSnapshot) writeTo(path string) error {
	parent, unfinished := filepath.Dir(path), path+unfinishedSuffix
	for _, dir := range []string{parent, unfinished} {
		if err := os.Mkdir(dir, 0o755); err != nil && !os.IsExist(err) {
			return err
		}
	}
	err := errors.Join(
		writeSynced(filepath.Join(unfinished, snapshotStateFile), io.NewSectionReader(s.state, 0, s.size)),
		writeSynced(filepath.Join(unfinished, snapshotMetaFile), bytes.NewReader(s.meta)),
		datadir.Sync(unfinished))
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(path), os.Rename(unfinished, path), datadir.Sync(parent), datadir.Sync(filepath.Dir(parent)))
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

// List repairs first: raft would send a follower an older snapshot, which the log does not continue.
func (k *Store) List() ([]*raft.SnapshotMeta, error) {
	if err := k.Repair(); err != nil {
		return nil, err
	}
	return k.SnapshotStore.List()
}

// Create begins a snapshot that is held once it is finished.
func (k *Store) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := k.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	return keptSink{sink, k}, nil
}

type keptSink struct {
	raft.SnapshotSink
	keeper *Store
}

// Close fails, and so keeps raft from compacting the log, unless the snapshot is held.
func (s keptSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	return s.keeper.hold(s.ID())
}
