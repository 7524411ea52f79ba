package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// contents is what a store's file holds beside the log.
type Contents struct {
	Bytes       int64
	Pages       int // of the file that hold something
	Identity    *identity.Record
	stable      map[string][]byte
	First, Last uint64 // of the log; 0: it is empty
	ahead       walContents
}

// keptBy says how the store keeps its log, "" for one that has none yet.
func (c Contents) keptBy() string {
	switch {
	case c.Identity.Format == formatSegments:
		return RaftWAL
	case c.Identity.Format == identityFormat || c.Last > 0:
		return Bolt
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
func readStore(path string, found *datadir.Report, show func(Record)) (Contents, error) {
	file, err := os.Open(path)
	if err != nil {
		return Contents{}, err
	}
	defer file.Close() //nolint:errcheck // read only
	info, err := file.Stat()
	if err != nil {
		return Contents{}, err
	}
	c := readContents(file, info.Size(), found, show)
	return c, c.readAhead(filepath.Dir(path), found, show)
}

// readAhead goes on with the entries that only the write-ahead log has.
func (c *Contents) readAhead(dir string, found *datadir.Report, show func(Record)) (err error) {
	switch _, missing := os.Stat(filepath.Join(dir, walFile)); {
	case c.Identity != nil && c.Identity.Format != identityFormat:
		return nil
	case c.Identity != nil:
		c.ahead, err = readWAL(dir, c.Identity.Incarnation, found)
	case !errors.Is(missing, fs.ErrNotExist): // nobody knows whether there should be one
		c.ahead, err = readWAL(dir, "", found)
	}
	if err != nil {
		return err
	}
	for _, r := range c.ahead.records {
		if r.Index <= c.Last {
			continue
		}
		if c.Last = r.Index; c.First == 0 {
			c.First = r.Index
		}
		show(r)
	}
	return nil
}

func readContents(file io.ReaderAt, size int64, found *datadir.Report, show func(Record)) Contents {
	c := Contents{Bytes: size, stable: make(map[string][]byte)}
	before := len(*found)
	scan := scanPages(file, size, found, func(bucket string, key, value []byte, offset int64) {
		switch {
		case bucket == "log" && len(key) == 8:
			index := binary.BigEndian.Uint64(key)
			if c.First == 0 {
				c.First = index
			}
			c.Last = index
			show(Record{Index: index, Bytes: value, File: datadir.StoreFile, Offset: offset})
		case bucket == "identity" && string(key) == reachedKey: // see segments
		case bucket == "stable" && slices.Contains(stableKeys, string(key)): // which no checksum covers
			unsealed, err := unseal(string(key), value)
			found.AddAt(datadir.StoreFile, offset, 0, err)
			if err == nil {
				c.stable[string(key)] = unsealed
			}
		case bucket == "identity" && string(key) == string(identityKey):
			id, err := decodeIdentity(value)
			found.AddAt(datadir.StoreFile, offset, 0, err)
			if err == nil {
				c.Identity = &id
			}
		default:
			found.AddAt(datadir.StoreFile, offset, 0, fmt.Errorf("%w: key %x in bucket %q is none of a store's", datadir.ErrCorrupt, key, bucket))
		}
	})
	c.Pages = scan.pages
	if len(*found) > before { // and what seems to be missing may be in the damaged places
		return c
	}
	for _, name := range []string{"identity", "log", "stable"} {
		if !scan.buckets[name] {
			found.Add(datadir.StoreFile, fmt.Errorf("%w: bucket %q is missing", datadir.ErrCorrupt, name))
		}
	}
	if c.Identity == nil {
		found.Add(datadir.StoreFile, fmt.Errorf("identity: %w: it is missing", datadir.ErrCorrupt))
	}
	return c
}

// number returns a number of the stable store, 0 for none.
func (c Contents) number(key string, found *datadir.Report) uint64 {
	value, there := c.stable[key]
	if !there {
		return 0
	}
	if len(value) != 8 {
		found.Add(datadir.StoreFile, fmt.Errorf("%s: %w: a number of %d bytes", key, datadir.ErrCorrupt, len(value)))
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// Terms returns the current term and the term of the last vote, each 0 if unset or malformed.
func (c Contents) Terms(found *datadir.Report) (current, voted uint64) {
	return c.number(keyTerm, found), c.number(keyVoteTerm, found)
}

// HasTerm reports whether the current term was found.
func (c Contents) HasTerm() bool {
	_, ok := c.stable[keyTerm]
	return ok
}

// Vote returns the Raft address of the candidate that received the last vote.
func (c Contents) Vote() string { return string(c.stable[keyVote]) }
