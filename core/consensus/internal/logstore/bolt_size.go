package logstore

import (
	"encoding/binary"
	"slices"

	bolt "go.etcd.io/bbolt"
)

func (s *store) SizeFrom(index uint64) (bytes int64, last uint64, err error) {
	settled, ahead := s.parted()
	err = guard(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			c := s.logBucket(tx).Cursor()
			for k, record := c.Seek(logKey(index)); k != nil && binary.BigEndian.Uint64(k) <= settled; k, record = c.Next() {
				bytes += int64(len(record))
				last = binary.BigEndian.Uint64(k)
			}
			return nil
		})
	})
	for i, record := range ahead {
		if at := settled + 1 + uint64(i); at >= index {
			bytes += int64(len(record))
			last = at
		}
	}
	return bytes, last, err
}

func (s *store) TailCount(most uint64, limit int64) (uint64, error) {
	settled, ahead := s.parted()
	var entries uint64
	fits := func(record []byte) bool {
		limit -= int64(len(record))
		if limit < 0 || entries == most {
			return false
		}
		entries++
		return true
	}
	for _, record := range slices.Backward(ahead) {
		if !fits(record) {
			return entries, nil
		}
	}
	err := guard(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			c := s.logBucket(tx).Cursor()
			k, record := c.Seek(logKey(settled))
			for ; k != nil && fits(record); k, record = c.Prev() {
			}
			return nil
		})
	})
	return entries, err
}

// parted returns the last entry that the bbolt file has, and the records after it.
func (s *store) parted() (settled uint64, ahead [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last - uint64(len(s.ahead)), s.ahead
}
