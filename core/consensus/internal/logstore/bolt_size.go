package logstore

import (
	"encoding/binary"
	"slices"

	bolt "go.etcd.io/bbolt"
)

func (s *boltStore) SizeFrom(index uint64) (bytes int64, last uint64, err error) {
	defer s.unmapPages() // the compactor calls this shortly after every append
	flushed, unflushed := s.splitAtFlush()
	err = catchFaults(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			c := s.logBucket(tx).Cursor()
			k, record := c.Seek(logKey(index))
			for ; k != nil && binary.BigEndian.Uint64(k) <= flushed; k, record = c.Next() {
				bytes += int64(len(record))
				last = binary.BigEndian.Uint64(k)
			}
			return nil
		})
	})
	for i, record := range unflushed {
		if at := flushed + 1 + uint64(i); at >= index {
			bytes += int64(len(record))
			last = at
		}
	}
	return bytes, last, err
}

func (s *boltStore) TailCount(maxEntries uint64, maxBytes int64) (uint64, error) {
	flushed, unflushed := s.splitAtFlush()
	var entries uint64
	fits := func(record []byte) bool {
		maxBytes -= int64(len(record))
		if maxBytes < 0 || entries == maxEntries {
			return false
		}
		entries++
		return true
	}
	for _, record := range slices.Backward(unflushed) {
		if !fits(record) {
			return entries, nil
		}
	}
	err := catchFaults(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			c := s.logBucket(tx).Cursor()
			k, record := c.Seek(logKey(flushed))
			for ; k != nil && fits(record); k, record = c.Prev() {
			}
			return nil
		})
	})
	return entries, err
}

// splitAtFlush returns the last index that is in bbolt and the records after it.
func (s *boltStore) splitAtFlush() (flushed uint64, unflushed [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last - uint64(len(s.unflushed)), s.unflushed
}
