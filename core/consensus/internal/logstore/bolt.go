package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// store is Raft's log and stable store and the member's identity, in one bbolt file.
// store_log.go, store_stable.go and store_identity.go have its three faces. The newest
// entries of the log are in a write-ahead log first, and in memory; see settle.
//
// Two choices make it faster than raft-boltdb besides: the list of free pages is not
// written with every commit (it is rebuilt on open), and log pages are filled to the
// brim, because log keys only ever grow.
type store struct {
	db   *bolt.DB
	path string
	file fs.FileInfo // as opened, or as last seen by replaced: tells whether the path still leads to it

	turn   chan struct{} // has room while nobody adds entries or settles them
	wal    *wal          // only who has the turn writes to it; nil: there is none, entries go to the bbolt file at once
	failed bool          // only who has the turn; a write failed, and nobody knows what is on disk

	mu          sync.Mutex
	first, last uint64   // guarded by mu; 0 for an empty log
	ahead       [][]byte // guarded by mu; the records of the last entries, which are in the write-ahead log alone
}

func (s *store) logBucket(tx *bolt.Tx) *bolt.Bucket      { return tx.Bucket([]byte("log")) }
func (s *store) stableBucket(tx *bolt.Tx) *bolt.Bucket   { return tx.Bucket([]byte("stable")) }
func (s *store) identityBucket(tx *bolt.Tx) *bolt.Bucket { return tx.Bucket([]byte("identity")) }

// openStore opens the store in dir, or makes one for the server if dir has none. The
// caller holds the directory's lock. A file that cannot be trusted is refused with
// ErrCorrupt before anything in it has been written.
func openStore(dir, name string) (*store, error) {
	s, found, err := openSettled(dir, name, Bolt)
	if err != nil {
		return nil, err
	}
	if err := s.goAhead(dir, found); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", dir, err), s.Close())
	}
	return s, nil
}

// openSettled opens the bbolt file, for a store that is to keep its log in one of the two ways.
func openSettled(dir, name, log string) (*store, Contents, error) {
	path := filepath.Join(dir, datadir.StoreFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := createStore(dir, path, NewIdentity(name)); err != nil {
			return nil, Contents{}, fmt.Errorf("create %s: %w", path, err)
		}
	} else if err != nil {
		return nil, Contents{}, err
	}
	found, err := inspectStore(path)
	if err != nil {
		return nil, found, fmt.Errorf("open %s: %w", dir, err)
	}
	if owner := found.Identity.Name; owner != name {
		return nil, found, fmt.Errorf("%s belongs to server %q, this one is %q: use another data directory, or the old name", path, owner, name)
	}
	if kept := found.keptBy(); kept != "" && kept != log {
		return nil, found, core.Errorf(core.Invalid, "%s keeps its log by %s, the configuration says %s: set raft.log_store back, or start with an empty directory and let this controller join the others again", dir, kept, log)
	}
	s, err := openFile(path, false)
	if err != nil {
		return nil, found, fmt.Errorf("open %s: %w", path, err)
	}
	return s, found, nil
}

// goAhead opens the write-ahead log. A store that has none yet gets one: a new store, or
// one of a version that had none, and that must not open it again.
func (s *store) goAhead(dir string, found Contents) error {
	id := *found.Identity
	if id.Format == formatWithoutWAL {
		var problems datadir.Report
		if err := makeWAL(dir, id.Incarnation); err != nil {
			return err
		}
		ahead, err := readWAL(dir, id.Incarnation, &problems)
		if err := errors.Join(err, problems.Err()); err != nil {
			return err
		}
		id.Format = identityFormat
		if err := s.SaveIdentity(id); err != nil {
			return err
		}
		found.ahead = ahead
	}
	if err := s.load(found.ahead.records); err != nil {
		return err
	}
	w, err := openWAL(dir, found.ahead)
	if err == nil {
		s.wal = w
	}
	return err
}

// load takes over the entries of the write-ahead log that the bbolt file has not got.
func (s *store) load(records []Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		if r.Index <= s.last {
			continue
		}
		if s.last > 0 && r.Index != s.last+1 {
			return datadir.Damage{File: r.File, Offset: r.Offset, Index: r.Index}.Wrap(fmt.Errorf("%w: the log ends at entry %d", datadir.ErrCorrupt, s.last))
		}
		if s.last == 0 {
			s.first = r.Index
		}
		s.last = r.Index
		s.ahead = append(s.ahead, r.Bytes)
	}
	return nil
}

// createStore makes the whole file under another name first: a raft.db is complete or
// it is damaged, never half made.
func createStore(dir, path string, id identity.Record) error {
	if found, err := hasRemains(dir); err != nil {
		return err
	} else if found != "" {
		return fmt.Errorf("%w: %s there but %s is gone: restore it, or move %s away to start as a new server",
			datadir.ErrCorrupt, found, datadir.StoreFile, dir)
	}
	unfinished := path + ".new"
	if err := os.Remove(unfinished); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s, err := openFile(unfinished, false)
	if err != nil {
		return err
	}
	if err := errors.Join(s.SaveIdentity(id), s.Close()); err != nil {
		return err
	}
	if err := os.Rename(unfinished, path); err != nil {
		return err
	}
	return datadir.Sync(dir)
}

// inspectStore looks through the file without the means to change it. bbolt reads all of
// a file as it opens it, too, but ends the process over a damaged page.
func inspectStore(path string) (Contents, error) {
	var found datadir.Report
	c, err := readStore(path, &found, func(Record) {})
	return c, errors.Join(err, found.Err())
}

// openFile opens a bbolt file and, unless read only, makes sure of its buckets.
func openFile(path string, readOnly bool) (*store, error) {
	s := &store{path: path, turn: make(chan struct{}, 1)}
	err := guard(func() (err error) {
		s.db, err = bolt.Open(path, 0o600, &bolt.Options{
			Timeout:         datadir.LockTimeout,
			ReadOnly:        readOnly,
			NoFreelistSync:  true,
			FreelistType:    bolt.FreelistMapType,
			InitialMmapSize: 64 << 20,
			NoStatistics:    true,
		})
		return err
	})
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return nil, datadir.ErrLocked
	case errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum), errors.Is(err, berrors.ErrVersionMismatch):
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	case err != nil:
		return nil, err
	}
	if err := guard(func() error { return s.begin(readOnly) }); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

func (s *store) begin(readOnly bool) (err error) {
	if s.file, err = os.Stat(s.path); err != nil {
		return err
	}
	if err := s.db.View(s.checkLength); err != nil {
		return err
	}
	if !readOnly {
		if err := s.makeBuckets(); err != nil {
			return err
		}
	}
	return s.db.View(func(tx *bolt.Tx) error {
		if b := s.logBucket(tx); b != nil {
			s.first, s.last = bounds(b.Cursor())
		}
		return nil
	})
}

// checkLength refuses a file that ends before its last page, which the map would answer
// with SIGBUS.
func (s *store) checkLength(tx *bolt.Tx) error {
	if size := tx.Size(); size > s.file.Size() {
		return fmt.Errorf("%w: the file was cut short: %d bytes of %d", datadir.ErrCorrupt, s.file.Size(), size)
	}
	return nil
}

// makeBuckets writes only if a bucket is missing: opening a store changes no byte.
func (s *store) makeBuckets() error {
	missing := false
	if err := s.db.View(func(tx *bolt.Tx) error {
		missing = s.logBucket(tx) == nil || s.stableBucket(tx) == nil || s.identityBucket(tx) == nil
		return nil
	}); err != nil || !missing {
		return err
	}
	return s.db.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{"log", "stable", "identity"} {
			if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	})
}

// replaced returns an error if the paths no longer lead to the open files, or to less
// than there was: what is written now would be gone at the next start. It is for one
// goroutine.
func (s *store) CheckFiles() error {
	info, err := unchanged(s.path, s.file)
	if err != nil {
		return err
	}
	s.file = info
	_, err = unchanged(filepath.Join(filepath.Dir(s.path), walFile), s.wal.opened)
	return err
}

func unchanged(path string, before fs.FileInfo) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !os.SameFile(info, before):
		return nil, fmt.Errorf("%s was replaced by another file", path)
	case info.Size() < before.Size():
		return nil, fmt.Errorf("%s was cut short: %d bytes of %d", path, info.Size(), before.Size())
	}
	return info, nil
}

// close settles the log, so that all of it is in the bbolt file of a server that was
// stopped, and waits for transactions under way.
func (s *store) Close() error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	err := s.settle()
	if s.wal != nil {
		err = errors.Join(err, s.wal.file.Close())
		s.wal = nil
	}
	return errors.Join(err, s.db.Close())
}

// guard turns bbolt's panics, and the fault of reading a mapped file that became
// shorter, into errors.
func guard(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", datadir.ErrCorrupt, p)
		}
	}()
	return f()
}

// bounds returns the first and last index in the log, 0 for none.
func bounds(c *bolt.Cursor) (first, last uint64) {
	if k, _ := c.First(); k != nil {
		first = binary.BigEndian.Uint64(k)
	}
	if k, _ := c.Last(); k != nil {
		last = binary.BigEndian.Uint64(k)
	}
	return first, last
}

// hasRemains says what dir holds of a server, "" for nothing: finished snapshots or a
// write-ahead log.
func hasRemains(dir string) (string, error) {
	for _, log := range []string{walFile, segmentsDir} {
		if _, err := os.Stat(filepath.Join(dir, log)); err == nil {
			return "a write-ahead log is", nil
		}
	}
	entries, err := os.ReadDir(filepath.Join(dir, datadir.SnapshotsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), ".tmp") {
			return "snapshots are", nil
		}
	}
	return "", err
}
