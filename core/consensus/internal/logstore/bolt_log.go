package logstore

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// deleteChunk is the number of entries that one transaction removes: a truncation of a
// million entries must not hold up an append for longer than a few milliseconds.
const deleteChunk = 2048

// IsMonotonic tells raft that the log has no gaps: after installing a snapshot it clears
// what was before.
func (s *store) IsMonotonic() bool { return true }

// FirstIndex returns the index of the oldest entry, 0 for an empty log.
func (s *store) FirstIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first, nil
}

// LastIndex returns the index of the newest entry, 0 for an empty log.
func (s *store) LastIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last, nil
}

// GetLog reads the entry at index: raft.ErrLogNotFound if there is none, ErrCorrupt in
// the chain, with the place in the file, if it is not what was stored.
func (s *store) GetLog(index uint64, entry *raft.Log) error {
	if record := s.newest(index); record != nil {
		return decodeRecord(index, record, entry)
	}
	return guard(func() error {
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

// newest returns the record of an entry that the bbolt file has not got yet, nil for any
// other.
func (s *store) newest(index uint64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if settled := s.last - uint64(len(s.ahead)); index > settled && index <= s.last {
		return s.ahead[index-settled-1]
	}
	return nil
}

// StoreLog appends one entry.
func (s *store) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs appends entries, all or none, and returns when they are on disk. They must
// continue the log without a gap.
func (s *store) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	if err := s.checkContinues(entries); err != nil {
		return err
	}
	first, last := entries[0].Index, entries[len(entries)-1].Index
	records := make([][]byte, len(entries))
	for i, entry := range entries {
		records[i] = encodeRecord(entry)
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if err := s.append(first, records); err != nil {
		s.failed = true
		return fmt.Errorf("store log entries %d to %d: %w", first, last, err)
	}
	return nil
}

func (s *store) checkContinues(entries []*raft.Log) error {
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

// DeleteRange removes the entries from lowest to highest, both included, in chunks. At
// every moment, and after a crash, what is left has no gap.
func (s *store) DeleteRange(lowest, highest uint64) error {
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
	if err := s.settleUpTo(highest); err != nil {
		return fmt.Errorf("delete log entries %d to %d: %w", lowest, highest, err)
	}
	for lowest <= highest {
		from, to := lowest, min(highest, lowest+deleteChunk-1)
		if prefix {
			lowest = to + 1
		} else {
			from, to = max(lowest, highest-min(highest, deleteChunk)+1), highest
			highest = from - 1
		}
		if err := s.deleteChunk(from, to, prefix); err != nil {
			return fmt.Errorf("delete log entries %d to %d: %w", from, to, err)
		}
	}
	return nil
}

// deleteChunk removes one end of the log.
func (s *store) deleteChunk(from, to uint64, prefix bool) error {
	err := guard(func() error {
		return s.db.Update(func(tx *bolt.Tx) error {
			b := s.logBucket(tx)
			b.FillPercent = 1.0
			for index := from; index <= to; index++ {
				if err := b.Delete(logKey(index)); err != nil {
					return err
				}
			}
			return nil
		})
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

// logKey orders entries by index.
func logKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// offset returns where in the file a value stands that the transaction returned, -1 for
// unknown: bbolt copies a bucket that is small enough to stand inside another.
func (s *store) offset(tx *bolt.Tx, value []byte) int64 {
	at := int64(uintptr(unsafe.Pointer(unsafe.SliceData(value))) - s.db.Info().Data)
	if len(value) == 0 || at < 0 || at >= tx.Size() {
		return -1
	}
	return at
}
