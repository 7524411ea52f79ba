package consensus

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
)

// Where a store keeps its log.
const (
	LogBolt    = "bbolt"    // in its bbolt file, behind a write-ahead log of its own
	LogRaftWAL = "raft-wal" // in the segment files of hashicorp/raft-wal
)

// Store holds a server's Raft log, term, vote and identity. Every write is durable when it returns.
type disk interface {
	raft.LogStore
	raft.MonotonicLogStore
	raft.StableStore

	// Identity reads the identity record.
	identity() (identity, error)
	// SaveIdentity replaces the identity record.
	saveIdentity(id identity) error
	// Bootstrap atomically writes the identity, term 1 and the first entries of a new cluster.
	// It returns raft.ErrCantBootstrap unless the store is empty.
	bootstrap(id identity, entries []*raft.Log) error
	// IsEmpty reports whether the store has no log entry, term or vote.
	empty() (bool, error)

	// SizeFrom returns the total size of the entries from index on, and the index of the last one.
	sizeFrom(index uint64) (bytes int64, last uint64, err error)
	// TailCount returns how many of the newest entries, up to maxEntries, fit into maxBytes.
	fitting(maxEntries uint64, maxBytes int64) (uint64, error)

	// CheckFiles returns an error if an open file was deleted, replaced or truncated, so that further writes
	// would be lost at the next start. It must not be called concurrently with itself.
	replaced() error
	// Close waits for running transactions and closes the files.
	close() error
}

// Open opens the store of the named server in dir, which the caller has locked, or creates an empty one. It
// rejects a store of another server or backend. For a corrupt store the error wraps datadir.ErrCorrupt.
func openDisk(dir, name, backend string, logger hclog.Logger) (disk, error) {
	if backend == LogRaftWAL {
		return openSegments(dir, name, logger)
	}
	return openStore(dir, name)
}

// Create writes a store with the given identity and term, and no log, to an empty directory.
// The first Open chooses its backend.
func createWithTerm(dir string, id identity, term uint64) error {
	path := filepath.Join(dir, storeFile)
	if err := createStore(dir, path, id); err != nil {
		return err
	}
	s, err := openFile(path, false)
	if err != nil {
		return err
	}
	return errors.Join(s.SetUint64([]byte(keyTerm), term), s.close())
}

// readStore is readStore for a store that keeps its log in either way.
func scanStore(dir string, found *damages, show func(record)) (contents, error) {
	c, err := readStore(filepath.Join(dir, storeFile), found, show)
	if err == nil && c.identity != nil && c.identity.Format == formatSegments {
		c.first, c.last, err = readSegments(dir, found, show)
	}
	return c, err
}

// checkByBolt has bbolt look at the file too.
func checkByBolt(dir string, found *damages) error {
	s, err := openFile(filepath.Join(dir, storeFile), true)
	if errors.Is(err, ErrCorrupt) {
		found.in(storeFile, err)
		return nil
	}
	if err != nil {
		return err
	}
	defer s.close() //nolint:errcheck // read only
	return s.db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			found.in(storeFile, fmt.Errorf("%w: %w", ErrCorrupt, err))
		}
		return nil
	})
}
