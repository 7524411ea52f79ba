package logstore

import (
	"encoding/binary"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// unmapPages takes the file's pages out of the process's resident set. They stay in the page cache. Old entries are
// rarely read again, and would otherwise count as the controller's memory up to the size of the file.
func (s *boltStore) unmapPages() {
	_ = s.db.View(func(tx *bolt.Tx) error { // the mapping cannot move during a transaction; a failure only costs memory
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, s.db.Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED)
		return nil
	})
}

// loadPages reads the pages that hold the keys of a range of entries. Old pages may have left the page cache, and a
// write transaction that read them from the disk would hold up appends.
func (s *boltStore) loadPages(from, to uint64) {
	_ = catchFaults(func() error { // the write transaction meets the same fault, and reports it
		return s.db.View(func(tx *bolt.Tx) error {
			c := s.logBucket(tx).Cursor()
			for k, _ := c.Seek(logKey(from)); k != nil && binary.BigEndian.Uint64(k) <= to; {
				k, _ = c.Next()
			}
			return nil
		})
	})
}
