package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// contents is what a store's file holds beside the log.
type contents struct {
	bytes       int64
	pages       int // of the file that hold something
	identity    *identity
	stable      map[string][]byte
	first, last uint64 // of the log; 0: it is empty
	ahead       walContents
}

// keptBy says how the store keeps its log, "" for one that has none yet.
func (c contents) keptBy() string {
	switch {
	case c.identity.Format == formatSegments:
		return LogRaftWAL
	case c.identity.Format == identityFormat || c.last > 0:
		return LogBolt
	}
	return ""
}

// stableKeys are what raft keeps beside the log.
var stableKeys = []string{keyTerm, keyVoteTerm, keyVote}

const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
	keyVote     = "LastVoteCand" // a Raft address
)

// readStore reads a store's files without bbolt and shows each record of the log, in the
// order of their indexes. It collects what is damaged, but does not look into records.
// The error is one of opening a file.
func readStore(path string, found *damages, show func(record)) (contents, error) {
	file, err := os.Open(path)
	if err != nil {
		return contents{}, err
	}
	defer file.Close() //nolint:errcheck // read only
	info, err := file.Stat()
	if err != nil {
		return contents{}, err
	}
	c := readContents(file, info.Size(), found, show)
	return c, c.readAhead(filepath.Dir(path), found, show)
}

// readAhead goes on with the entries that only the write-ahead log has.
func (c *contents) readAhead(dir string, found *damages, show func(record)) (err error) {
	switch _, missing := os.Stat(filepath.Join(dir, walFile)); {
	case c.identity != nil && c.identity.Format != identityFormat:
		return nil
	case c.identity != nil:
		c.ahead, err = readWAL(dir, c.identity.Incarnation, found)
	case !errors.Is(missing, fs.ErrNotExist): // nobody knows whether there should be one
		c.ahead, err = readWAL(dir, "", found)
	}
	if err != nil {
		return err
	}
	for _, r := range c.ahead.records {
		if r.index <= c.last {
			continue
		}
		if c.last = r.index; c.first == 0 {
			c.first = r.index
		}
		show(r)
	}
	return nil
}

func readContents(file io.ReaderAt, size int64, found *damages, show func(record)) contents {
	c := contents{bytes: size, stable: make(map[string][]byte)}
	before := len(*found)
	scan := scanPages(file, size, found, func(bucket string, key, value []byte, offset int64) {
		switch {
		case bucket == "log" && len(key) == 8:
			index := binary.BigEndian.Uint64(key)
			if c.first == 0 {
				c.first = index
			}
			c.last = index
			show(record{index: index, bytes: value, file: storeFile, offset: offset})
		case bucket == "identity" && string(key) == reachedKey: // see segments
		case bucket == "stable" && slices.Contains(stableKeys, string(key)): // which no checksum covers
			unsealed, err := unseal(string(key), value)
			found.at(storeFile, offset, 0, err)
			if err == nil {
				c.stable[string(key)] = unsealed
			}
		case bucket == "identity" && string(key) == string(identityKey):
			id, err := decodeIdentity(value)
			found.at(storeFile, offset, 0, err)
			if err == nil {
				c.identity = &id
			}
		default:
			found.at(storeFile, offset, 0, fmt.Errorf("%w: key %x in bucket %q is none of a store's", ErrCorrupt, key, bucket))
		}
	})
	c.pages = scan.pages
	if len(*found) > before { // and what seems to be missing may be in the damaged places
		return c
	}
	for _, name := range []string{"identity", "log", "stable"} {
		if !scan.buckets[name] {
			found.in(storeFile, fmt.Errorf("%w: bucket %q is missing", ErrCorrupt, name))
		}
	}
	if c.identity == nil {
		found.in(storeFile, fmt.Errorf("identity: %w: it is missing", ErrCorrupt))
	}
	return c
}

// number returns a number of the stable store, 0 for none.
func (c contents) number(key string, found *damages) uint64 {
	value, there := c.stable[key]
	if !there {
		return 0
	}
	if len(value) != 8 {
		found.in(storeFile, fmt.Errorf("%s: %w: a number of %d bytes", key, ErrCorrupt, len(value)))
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// Terms returns the current term and the term of the last vote, each 0 if unset or malformed.
func (c contents) Terms(found *damages) (current, voted uint64) {
	return c.number(keyTerm, found), c.number(keyVoteTerm, found)
}

// HasTerm reports whether the current term was found.
func (c contents) HasTerm() bool {
	_, ok := c.stable[keyTerm]
	return ok
}

// Vote returns the Raft address of the candidate that received the last vote.
func (c contents) Vote() string { return string(c.stable[keyVote]) }
