package logstore

import (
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
