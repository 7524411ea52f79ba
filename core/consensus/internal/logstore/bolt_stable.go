package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// ErrKeyNotFound is returned by Get and GetUint64 for a missing key. raft matches its exact text.
var ErrKeyNotFound = errors.New("not found")

// Set stores a value and returns when it is on disk.
func (s *boltStore) Set(key, value []byte) error {
	err := s.update(func(tx *bolt.Tx) error { return s.stableBucket(tx).Put(key, addChecksum(value)) })
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	return nil
}

// Get returns a value or ErrKeyNotFound.
func (s *boltStore) Get(key []byte) (value []byte, err error) {
	err = catchFaults(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			stored := s.stableBucket(tx).Get(key)
			if stored == nil {
				return ErrKeyNotFound
			}
			value, err = stripChecksum(string(key), stored)
			return err
		})
	})
	return value, err
}

// SetUint64 durably stores a number unless it is unchanged. raft rewrites the term at each start before reading the
// log, and a failed start must not modify the file.
func (s *boltStore) SetUint64(key []byte, value uint64) error {
	if current, err := s.GetUint64(key); err == nil && current == value {
		return nil
	}
	return s.Set(key, encodeUint64(value))
}

// GetUint64 returns a number or ErrKeyNotFound.
func (s *boltStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%s: %w: a number of %d bytes", key, datadir.ErrCorrupt, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

func encodeUint64(value uint64) []byte { return binary.BigEndian.AppendUint64(nil, value) }
