package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// segmentStore is the Store of the RaftWAL backend. The identity, term and vote stay in the bbolt file.
//
// raft-wal treats a corrupt or missing log tail as a torn write, so the bbolt file also has a high-water mark that
// the log must reach. raft-wal verifies no checksum on reads, so entries are stored as checksummed records.
type segmentStore struct {
	*boltStore
	log       *raftwal.WAL
	indexInfo fs.FileInfo // segmentsIndex as opened
	highWater uint64      // guarded by mu; the stored high-water mark
}

// highWaterKey is the key of the high-water mark in the identity bucket.
const highWaterKey = "reached"

// highWaterInterval is the number of entries between updates of the high-water mark.
const highWaterInterval = 1024

const (
	segmentsDir   = "log"
	segmentsIndex = "wal-meta.db" // raft-wal's list of live segments
)

// openSegmentStore opens or creates a store.
func openSegmentStore(dir, name string, logger hclog.Logger) (*segmentStore, error) {
	base, contents, err := openVerified(dir, name, RaftWAL)
	if err != nil {
		return nil, err
	}
	s := &segmentStore{boltStore: base}
	if err := s.open(dir, *contents.Identity, logger); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", dir, err), base.Close())
	}
	return s, nil
}

// open opens the log, creating it for a new store.
func (s *segmentStore) open(dir string, id identity.Record, logger hclog.Logger) (err error) {
	path := filepath.Join(dir, segmentsDir)
	if id.Format != formatSegments {
		if err := os.RemoveAll(path); err != nil { // left by an interrupted first start; holds no entries
			return err
		}
		if err := os.Mkdir(path, 0o700); err != nil {
			return err
		}
	}
	if s.log, err = openSegmentFiles(path, logger); err != nil {
		return err
	}
	if s.indexInfo, err = os.Stat(filepath.Join(path, segmentsIndex)); err == nil {
		err = s.init(dir, id)
	}
	if err != nil {
		return errors.Join(err, s.log.Close())
	}
	return nil
}

// init records the backend in a new store. In an existing one it deletes the entries of an interrupted bootstrap,
// which were never acknowledged, or checks the high-water mark.
func (s *segmentStore) init(dir string, id identity.Record) error {
	if id.Format != formatSegments {
		id.Format = formatSegments
		return errors.Join(datadir.Sync(dir), s.SaveIdentity(id))
	}
	first, last, err := s.bounds()
	if err != nil {
		return err
	}
	if id.Cluster == "" && last > 0 {
		return s.log.DeleteRange(first, last)
	}
	err = s.db.View(func(tx *bolt.Tx) error {
		if value := s.identityBucket(tx).Get([]byte(highWaterKey)); len(value) == 8 {
			s.highWater = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	if err == nil && last < s.highWater {
		err = datadir.Damage{File: segmentsDir, Offset: -1}.Wrap(
			fmt.Errorf("%w: it ends at entry %d, but had reached entry %d", datadir.ErrCorrupt, last, s.highWater))
	}
	return err
}

// setHighWater durably records that the log ends at or after index.
func (s *segmentStore) setHighWater(index uint64) error {
	err := s.update(func(tx *bolt.Tx) error {
		return s.identityBucket(tx).Put([]byte(highWaterKey), encodeUint64(index))
	})
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.highWater = index
	}
	return err
}

func (s *segmentStore) getHighWater() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.highWater
}

func (s *segmentStore) bounds() (first, last uint64, err error) {
	if first, err = s.log.FirstIndex(); err == nil {
		last, err = s.log.LastIndex()
	}
	return first, last, err
}

func (s *segmentStore) FirstIndex() (uint64, error) { return s.log.FirstIndex() }

func (s *segmentStore) LastIndex() (uint64, error) { return s.log.LastIndex() }

func (s *segmentStore) GetLog(index uint64, entry *raft.Log) error {
	record, err := s.record(index)
	if err != nil {
		return err
	}
	if err := decodeRecord(index, record, entry); err != nil {
		return datadir.Damage{File: segmentsDir, Offset: -1, Index: index}.Wrap(err)
	}
	return nil
}

func (s *segmentStore) record(index uint64) ([]byte, error) {
	var stored raft.Log
	err := catchFaults(func() error { return s.log.GetLog(index, &stored) })
	switch {
	case errors.Is(err, raftwal.ErrNotFound):
		return nil, raft.ErrLogNotFound
	case err != nil:
		return nil, datadir.Damage{File: segmentsDir, Offset: -1, Index: index}.Wrap(err)
	}
	return stored.Data, nil
}

func (s *segmentStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *segmentStore) StoreLogs(entries []*raft.Log) error {
	stored := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		stored[i] = &raft.Log{Index: entry.Index, Data: encodeRecord(entry)}
	}
	if err := s.log.StoreLogs(stored); err != nil || len(entries) == 0 {
		return err
	}
	if last := entries[len(entries)-1].Index; last >= s.getHighWater()+highWaterInterval {
		return s.setHighWater(last)
	}
	return nil
}

func (s *segmentStore) DeleteRange(lowest, highest uint64) error {
	first, last, err := s.bounds()
	if err != nil {
		return err
	}
	newLast := last
	if highest >= last {
		if newLast = lowest - min(lowest, 1); lowest <= first {
			newLast = 0
		}
	}
	if newLast < s.getHighWater() {
		if err := s.setHighWater(newLast); err != nil {
			return err
		}
	}
	return s.log.DeleteRange(lowest, highest)
}

// Bootstrap writes the entries before the identity. After a crash in between, init deletes them.
func (s *segmentStore) Bootstrap(id identity.Record, entries []*raft.Log) error {
	empty, err := s.IsEmpty()
	if err != nil {
		return err
	}
	if !empty {
		return fmt.Errorf("bootstrap cluster %s: %w", id.Cluster, raft.ErrCantBootstrap)
	}
	if err := s.StoreLogs(entries); err != nil {
		return fmt.Errorf("bootstrap cluster %s: %w", id.Cluster, err)
	}
	return s.boltStore.Bootstrap(id, nil)
}

func (s *segmentStore) IsEmpty() (bool, error) {
	last, err := s.log.LastIndex()
	if err != nil || last > 0 {
		return false, err
	}
	return s.boltStore.IsEmpty()
}

func (s *segmentStore) CheckFiles() error {
	info, err := checkSameFile(s.path, s.info)
	if err != nil {
		return err
	}
	s.info = info
	_, err = checkSameFile(filepath.Join(filepath.Dir(s.path), segmentsDir, segmentsIndex), s.indexInfo)
	return err
}

func (s *segmentStore) Close() error {
	last, err := s.log.LastIndex()
	if errors.Is(err, raftwal.ErrClosed) {
		return nil
	}
	if err == nil && last > s.getHighWater() {
		err = s.setHighWater(last)
	}
	return errors.Join(err, s.log.Close(), s.boltStore.Close())
}

func (s *segmentStore) SizeFrom(index uint64) (bytes int64, last uint64, err error) {
	first, end, err := s.bounds()
	for at := max(index, first, 1); at <= end && err == nil; at++ {
		var record []byte
		record, err = s.record(at)
		bytes, last = bytes+int64(len(record)), at
	}
	return bytes, last, err
}

func (s *segmentStore) TailCount(maxEntries uint64, maxBytes int64) (entries uint64, err error) {
	first, last, err := s.bounds()
	for at := last; at >= max(first, 1) && entries < maxEntries && err == nil; at-- {
		var record []byte
		if record, err = s.record(at); int64(len(record)) > maxBytes {
			break
		}
		maxBytes -= int64(len(record))
		entries++
	}
	return entries, err
}
