// Package logstore stores a server's Raft log, term, vote and identity on disk, with checksums.
//
// Package consensus calls Open for a running server, and Scan, Check and Create for the offline tools. Log entries
// are opaque here. Corruption is reported and never repaired. See docs/consensus.md for the files.
package logstore

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// Store holds a server's Raft log, term, vote and identity. Every write is durable when it returns.
type Store interface {
	raft.LogStore
	raft.MonotonicLogStore
	raft.StableStore

	// Identity reads the identity record.
	Identity() (identity.Record, error)
	// SaveIdentity replaces the identity record.
	SaveIdentity(id identity.Record) error
	// Bootstrap atomically writes the identity, term 1 and the first entries of a new cluster.
	// It returns raft.ErrCantBootstrap unless the store is empty.
	Bootstrap(id identity.Record, entries []*raft.Log) error
	// IsEmpty reports whether the store has no log entry, term or vote.
	IsEmpty() (bool, error)

	// SizeFrom returns the total size of the entries from index on, and the index of the last one.
	SizeFrom(index uint64) (bytes int64, last uint64, err error)
	// TailCount returns how many of the newest entries, up to maxEntries, fit into maxBytes.
	TailCount(maxEntries uint64, maxBytes int64) (uint64, error)

	// CheckFiles returns an error if an open file was deleted, replaced or truncated, so that further writes
	// would be lost at the next start. It must not be called concurrently with itself.
	CheckFiles() error
	// Close waits for running transactions and closes the files.
	Close() error
}

// Open opens the store of the named server in dir, which the caller has locked, or creates an empty one. It
// converts a store of an earlier format, and rejects one of another server. For a corrupt store the error wraps
// datadir.ErrCorrupt.
func Open(dir, name string) (Store, error) { return openBoltStore(dir, name) }

// Create writes a store with the given identity and term, and no log, to an empty directory.
func Create(dir string, id identity.Record, term uint64) error {
	path := filepath.Join(dir, datadir.StoreFile)
	if err := createStore(dir, path, id); err != nil {
		return err
	}
	s, err := openFile(path, false)
	if err != nil {
		return err
	}
	return errors.Join(s.SetUint64([]byte(keyTerm), term), s.Close())
}

// Scan reads a closed store of any format without modifying it. It calls visit for each log record in index
// order; visit must decode a record to verify it. Corruption is added to the report. The error is for files that
// cannot be opened, and wraps fs.ErrNotExist if the store is missing.
func Scan(dir string, report *datadir.Report, visit func(Record)) (Contents, error) {
	c, err := scanFiles(filepath.Join(dir, datadir.StoreFile), report, visit)
	if err == nil && c.Identity != nil && c.Identity.Format == formatSegments {
		c.First, c.Last, err = scanSegments(dir, report, visit)
	}
	return c, err
}

// Check runs bbolt's own consistency check on a closed store. Call it only after Scan has found no damage, because
// bbolt can crash on a corrupt page.
func Check(dir string, report *datadir.Report) error {
	s, err := openFile(filepath.Join(dir, datadir.StoreFile), true)
	if errors.Is(err, datadir.ErrCorrupt) {
		report.Add(datadir.StoreFile, err)
		return nil
	}
	if err != nil {
		return err
	}
	defer s.Close() //nolint:errcheck // read only
	return s.db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			report.Add(datadir.StoreFile, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err))
		}
		return nil
	})
}
