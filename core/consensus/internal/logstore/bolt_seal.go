package logstore

import (
	"hash/crc32"

	bolt "go.etcd.io/bbolt"
)

// A seal is a checksum of the log's first and last index, kept as the sequence of its bucket. bbolt has no checksum
// for page references, and a corrupt one can lead to a valid page, such as a freed one, and so to a shorter log.
//
// The upper half is the ID of the transaction that wrote the seal. Releases up to 0.3.0 do not maintain it, so it counts
// only if that transaction is the newest.
type seal uint64

func newSeal(txid, first, last uint64) seal {
	return seal(txid<<32 | uint64(crc32.Checksum(append(logKey(first), logKey(last)...), castagnoli)))
}

// contradicts reports whether the transaction txid sealed a log with other bounds.
func (s seal) contradicts(txid, first, last uint64) bool {
	want := newSeal(txid, first, last)
	return s != 0 && s>>32 == want>>32 && s != want
}

// update runs a write transaction, and seals the log in it.
func (s *boltStore) update(write func(*bolt.Tx) error) error {
	return catchFaults(func() error {
		return s.db.Update(func(tx *bolt.Tx) error {
			if err := write(tx); err != nil {
				return err
			}
			b := s.logBucket(tx)
			first, last := bounds(b.Cursor())
			return b.SetSequence(uint64(newSeal(uint64(tx.ID()), first, last)))
		})
	})
}
