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

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// boltStore is the Store. It keeps the log, term, vote and identity in one bbolt file. New
// entries go to the WAL and to memory, and are flushed to bbolt in bulk.
//
// For speed, the freelist is rebuilt on open instead of being written with each commit, and log pages are filled
// completely.
type boltStore struct {
	db   *bolt.DB
	path string
	info fs.FileInfo // from open or the last CheckFiles

	writeLock chan struct{} // one slot; held across appends and flushes, and taken before mu
	wal       *wal          // guarded by writeLock; if nil, entries go directly to bbolt
	failed    bool          // guarded by writeLock; a write failed, so the disk state is unknown

	mu          sync.Mutex
	first, last uint64   // guarded by mu; 0 for an empty log
	unflushed   [][]byte // guarded by mu; the newest records, not yet in bbolt
}

func (s *boltStore) logBucket(tx *bolt.Tx) *bolt.Bucket      { return tx.Bucket([]byte("log")) }
func (s *boltStore) stableBucket(tx *bolt.Tx) *bolt.Bucket   { return tx.Bucket([]byte("stable")) }
func (s *boltStore) identityBucket(tx *bolt.Tx) *bolt.Bucket { return tx.Bucket([]byte("identity")) }

// openBoltStore opens or creates a store. It rejects a corrupt one before writing to it.
func openBoltStore(dir, name string) (*boltStore, error) {
	s, contents, err := openVerified(dir, name)
	if err != nil {
		return nil, err
	}
	if err := s.openLog(dir, contents); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", dir, err), s.Close())
	}
	return s, nil
}

// openLog brings a store of any format to formatBolt.
func (s *boltStore) openLog(dir string, contents Contents) (err error) {
	if contents.Identity.Format == formatSegments {
		if *contents.Identity, err = s.convertSegments(dir, *contents.Identity); err != nil {
			return fmt.Errorf("convert the raft-wal log: %w", err)
		}
	}
	if err := s.attachWAL(dir, contents); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(dir, segmentsDir))
}

// openVerified opens or creates the bbolt file, after checking its integrity and owner.
func openVerified(dir, name string) (*boltStore, Contents, error) {
	path := filepath.Join(dir, datadir.StoreFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := createStore(dir, path, NewIdentity(name)); err != nil {
			return nil, Contents{}, fmt.Errorf("create %s: %w", path, err)
		}
	} else if err != nil {
		return nil, Contents{}, err
	}
	contents, err := verifyFiles(path)
	if err != nil {
		return nil, contents, fmt.Errorf("open %s: %w", dir, err)
	}
	if owner := contents.Identity.Name; owner != name {
		return nil, contents, fmt.Errorf("%s belongs to controller %q, this one is %q: "+
			"use another data directory, or the old name", path, owner, name)
	}
	s, err := openFile(path, false)
	if err != nil {
		return nil, contents, fmt.Errorf("open %s: %w", path, err)
	}
	return s, contents, nil
}

// attachWAL opens and replays the WAL. If the store has none, it creates one and raises the format so that versions
// without a WAL reject the store.
func (s *boltStore) attachWAL(dir string, contents Contents) error {
	id := *contents.Identity
	if id.Format == formatWithoutWAL {
		var report datadir.Report
		if err := createWAL(dir, id.Incarnation); err != nil {
			return err
		}
		logged, err := readWAL(dir, id.Incarnation, &report)
		if err := errors.Join(err, report.Err()); err != nil {
			return err
		}
		id.Format = formatBolt
		if err := s.SaveIdentity(id); err != nil {
			return err
		}
		contents.wal = logged
	}
	if err := s.replayWAL(contents.wal.records); err != nil {
		return err
	}
	w, err := openWAL(dir, contents.wal)
	if err == nil {
		s.wal = w
	}
	return err
}

// replayWAL loads the WAL records that are not yet in bbolt.
func (s *boltStore) replayWAL(records []Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		if r.Index <= s.last {
			continue
		}
		if s.last > 0 && r.Index != s.last+1 {
			return datadir.Damage{File: r.File, Offset: r.Offset, Index: r.Index}.Wrap(
				fmt.Errorf("%w: the log ends at entry %d", datadir.ErrCorrupt, s.last))
		}
		if s.last == 0 {
			s.first = r.Index
		}
		s.last = r.Index
		s.unflushed = append(s.unflushed, r.Bytes)
	}
	return nil
}

// createStore creates the bbolt file atomically, by renaming a temporary file.
func createStore(dir, path string, id identity.Record) error {
	if found, err := findLeftovers(dir); err != nil {
		return err
	} else if found != "" {
		return fmt.Errorf("%w: %s present, but %s is missing: restore it, or move %s away to start as a new controller",
			datadir.ErrCorrupt, found, datadir.StoreFile, dir)
	}
	tmp := path + ".new"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s, err := openFile(tmp, false)
	if err != nil {
		return err
	}
	if err := errors.Join(s.SaveIdentity(id), s.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	return datadir.Sync(dir)
}

// verifyFiles scans the store read-only. It must precede bolt.Open, which crashes the process on a corrupt page.
func verifyFiles(path string) (Contents, error) {
	var report datadir.Report
	c, err := scanFiles(path, &report, func(Record) {})
	return c, errors.Join(err, report.Err())
}

// openFile opens a bbolt file and, unless readOnly, creates any missing buckets.
func openFile(path string, readOnly bool) (*boltStore, error) {
	s := &boltStore{path: path, writeLock: make(chan struct{}, 1)}
	err := catchFaults(func() (err error) {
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
	case errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum),
		errors.Is(err, berrors.ErrVersionMismatch):
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	case err != nil:
		return nil, err
	}
	if err := catchFaults(func() error { return s.init(readOnly) }); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

func (s *boltStore) init(readOnly bool) (err error) {
	if s.info, err = os.Stat(s.path); err != nil {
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

// checkLength rejects a truncated file. Reading it through the memory map would raise SIGBUS.
func (s *boltStore) checkLength(tx *bolt.Tx) error {
	if size := tx.Size(); size > s.info.Size() {
		return fmt.Errorf("%w: the file is truncated to %d of %d bytes", datadir.ErrCorrupt, s.info.Size(), size)
	}
	return nil
}

// makeBuckets writes only if a bucket is missing, so that opening an existing store does not modify it.
func (s *boltStore) makeBuckets() error {
	missing := false
	if err := s.db.View(func(tx *bolt.Tx) error {
		missing = s.logBucket(tx) == nil || s.stableBucket(tx) == nil || s.identityBucket(tx) == nil
		return nil
	}); err != nil || !missing {
		return err
	}
	return s.update(func(tx *bolt.Tx) error {
		for _, name := range []string{"log", "stable", "identity"} {
			if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	})
}

// CheckFiles checks the bbolt file and the WAL.
func (s *boltStore) CheckFiles() error {
	info, err := checkSameFile(s.path, s.info)
	if err != nil {
		return err
	}
	s.info = info
	_, err = checkSameFile(filepath.Join(filepath.Dir(s.path), walFile), s.wal.info)
	return err
}

func checkSameFile(path string, before fs.FileInfo) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !os.SameFile(info, before):
		return nil, fmt.Errorf("%s was replaced by another file", path)
	case info.Size() < before.Size():
		return nil, fmt.Errorf("%s is truncated to %d of %d bytes", path, info.Size(), before.Size())
	}
	return info, nil
}

// Close flushes the WAL first, so that after a clean shutdown the whole log is in the bbolt file.
func (s *boltStore) Close() error {
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	err := s.flush()
	if s.wal != nil {
		err = errors.Join(err, s.wal.file.Close())
		s.wal = nil
	}
	return errors.Join(err, s.db.Close())
}

// catchFaults converts panics in f, including faults on a truncated memory-mapped file, to ErrCorrupt.
func catchFaults(f func() error) (err error) {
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
	oldest, _ := c.First()
	if oldest == nil { // Last would never return in a transaction that has emptied several pages
		return 0, 0
	}
	newest, _ := c.Last()
	return binary.BigEndian.Uint64(oldest), binary.BigEndian.Uint64(newest)
}

// findLeftovers names any log or finished snapshots in dir for an error message, or returns "" if there are none.
func findLeftovers(dir string) (string, error) {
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
