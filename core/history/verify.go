package history

import (
	"cmp"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/internal/boltscan"
)

// verify checks the page tree of an existing file. bbolt does so too when it opens a file for writing,
// and in Tx.Check, but in a goroutine of its own, where a corrupt page crashes the process.
func verify(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return nil // bolt.Open creates it, or reports the error
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() == 0 || info.IsDir() {
		return err
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: lockTimeout, ReadOnly: true})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bolt.Tx) error {
		size := int64(db.Info().PageSize)
		tree := boltscan.Tree{
			File: file, PageSize: size, End: uint64(tx.Size() / size), Nested: true, Visit: func(string, []byte, []byte, int64) {},
			Corrupt: func(_ int64, format string, args ...any) { err = cmp.Or(err, fmt.Errorf(format, args...)) },
		}
		tree.Scan(uint64(tx.Cursor().Bucket().RootPage()), info.Size())
		return err
	})
}

func truncated(size, want int64) error { return fmt.Errorf("truncated to %d of %d bytes", size, want) }
