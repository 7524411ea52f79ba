package logstore

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// deleteChunk limits the entries deleted per transaction, so that a large truncation delays an append by a few
// milliseconds at most.
const deleteChunk = 2048

// IsMonotonic tells raft that the log cannot have gaps, so raft clears it after installing a snapshot.
func (s *boltStore) IsMonotonic() bool { return true }

// FirstIndex returns the index of the oldest entry, 0 for an empty log.
func (s *boltStore) FirstIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first, nil
}

// LastIndex returns the index of the newest entry, 0 for an empty log.
func (s *boltStore) LastIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last, nil
}

// GetLog reads an entry. It returns raft.ErrLogNotFound for a missing entry, and ErrCorrupt with the file offset
// for a corrupt one.
func (s *boltStore) GetLog(index uint64, entry *raft.Log) error {
	if record := s.unflushedRecord(index); record != nil {
		return aliasRecord(index, record, entry)
	}
	return catchFaults(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			record := s.logBucket(tx).Get(logKey(index))
			if record == nil {
				return raft.ErrLogNotFound
			}
			if err := decodeRecord(index, record, entry); err != nil {
				return datadir.Damage{File: s.path, Offset: s.offset(tx, record), Index: index}.Wrap(err)
			}
			return nil
		})
	})
}

// unflushedRecord returns the record at index if it is not yet in bbolt, and nil otherwise.
func (s *boltStore) unflushedRecord(index uint64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if flushed := s.last - uint64(len(s.unflushed)); index > flushed && index <= s.last {
		return s.unflushed[index-flushed-1]
	}
	return nil
}

// StoreLog appends one entry.
func (s *boltStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs appends entries atomically and durably. They must continue the log without a gap.
func (s *boltStore) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	if err := s.checkContiguous(entries); err != nil {
		return err
	}
	first, last := entries[0].Index, entries[len(entries)-1].Index
	records := make([][]byte, len(entries))
	for i, entry := range entries {
		records[i] = encodeRecord(entry)
	}
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	if err := s.append(first, records); err != nil {
		s.failed = true
		return fmt.Errorf("store log entries %d to %d: %w", first, last, err)
	}
	return nil
}

func (s *boltStore) checkContiguous(entries []*raft.Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.last + 1
	if s.last == 0 {
		next = entries[0].Index
	}
	for _, entry := range entries {
		if entry.Index != next {
			return fmt.Errorf("store log entry %d: the log continues at %d", entry.Index, next)
		}
		next++
	}
	return nil
}

// DeleteRange deletes a prefix or suffix of the log; both bounds are inclusive. It deletes in chunks from the
// outside in, so a crash leaves no gap.
func (s *boltStore) DeleteRange(lowest, highest uint64) error {
	s.mu.Lock()
	first, last := s.first, s.last
	s.mu.Unlock()
	lowest, highest = max(lowest, first), min(highest, last)
	if first == 0 || lowest > highest {
		return nil
	}
	prefix := lowest == first
	if !prefix && highest != last {
		return fmt.Errorf("delete log entries %d to %d: would leave a gap in %d to %d", lowest, highest, first, last)
	}
	if err := s.flushThrough(highest); err != nil {
		return fmt.Errorf("delete log entries %d to %d: %w", lowest, highest, err)
	}
	defer s.unmapPages()
	for lowest <= highest {
		from, to := lowest, min(highest, lowest+deleteChunk-1)
		if prefix {
			lowest = to + 1
		} else {
			from, to = max(lowest, highest-min(highest, deleteChunk)+1), highest
			highest = from - 1
		}
		s.loadPages(from, to)
		if err := s.deleteChunk(from, to, prefix); err != nil {
			return fmt.Errorf("delete log entries %d to %d: %w", from, to, err)
		}
	}
	return nil
}

// deleteChunk deletes a prefix or suffix in one transaction.
func (s *boltStore) deleteChunk(from, to uint64, prefix bool) error {
	err := s.update(func(tx *bolt.Tx) error {
		b := s.logBucket(tx)
		b.FillPercent = 1.0
		for index := from; index <= to; index++ {
			if err := b.Delete(logKey(index)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if prefix {
		s.first = to + 1
	} else {
		s.last = from - 1
	}
	if s.first > s.last {
		s.first, s.last = 0, 0
	}
	return nil
}

// logKey is big-endian so that keys sort by index.
func logKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// offset returns the file offset of a value read in tx, or -1 if bbolt copied the value from an inline bucket.
func (s *boltStore) offset(tx *bolt.Tx, value []byte) int64 {
	at := int64(uintptr(unsafe.Pointer(unsafe.SliceData(value))) - s.db.Info().Data)
	if len(value) == 0 || at < 0 || at >= tx.Size() {
		return -1
	}
	return at
}
