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

// Contents summarizes a scanned store.
type Contents struct {
	Bytes       int64            // size of the bbolt file
	Pages       int              // bbolt pages in use
	Identity    *identity.Record // nil if unreadable
	stable      map[string][]byte
	First, Last uint64 // log indexes; 0 for an empty log
	wal         walContents
}

// stableKeys are the keys that raft writes to the stable store.
var stableKeys = []string{keyTerm, keyVoteTerm, keyVote}

const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
	keyVote     = "LastVoteCand" // a Raft address
)

// scanFiles is Scan for the bbolt file at path and its WAL. It does not use the bbolt library.
func scanFiles(path string, report *datadir.Report, visit func(Record)) (Contents, error) {
	file, err := os.Open(path)
	if err != nil {
		return Contents{}, err
	}
	defer file.Close() //nolint:errcheck // read only
	info, err := file.Stat()
	if err != nil {
		return Contents{}, err
	}
	c := scanBolt(file, info.Size(), report, visit)
	return c, c.scanWAL(filepath.Dir(path), report, visit)
}

// scanWAL visits the records that are only in the WAL.
func (c *Contents) scanWAL(dir string, report *datadir.Report, visit func(Record)) (err error) {
	switch _, missing := os.Stat(filepath.Join(dir, walFile)); {
	case c.Identity != nil && c.Identity.Format != formatBolt:
		return nil
	case c.Identity != nil:
		c.wal, err = readWAL(dir, c.Identity.Incarnation, report)
	case !errors.Is(missing, fs.ErrNotExist): // the identity is unreadable, so the WAL is optional
		c.wal, err = readWAL(dir, "", report)
	}
	if err != nil {
		return err
	}
	for _, r := range c.wal.records {
		if r.Index <= c.Last {
			continue
		}
		if c.Last = r.Index; c.First == 0 {
			c.First = r.Index
		}
		visit(r)
	}
	return nil
}

func scanBolt(file io.ReaderAt, size int64, report *datadir.Report, visit func(Record)) Contents {
	c := Contents{Bytes: size, stable: make(map[string][]byte)}
	before := len(*report)
	scan := scanPages(file, size, report, func(bucket string, key, value []byte, offset int64) {
		switch {
		case bucket == "log" && len(key) == 8:
			index := binary.BigEndian.Uint64(key)
			if c.First == 0 {
				c.First = index
			}
			c.Last = index
			visit(Record{Index: index, Bytes: value, File: datadir.StoreFile, Offset: offset})
		case bucket == "identity" && string(key) == highWaterKey: // see segments.go
		case bucket == "stable" && slices.Contains(stableKeys, string(key)): // no checksum covers the key
			verified, err := stripChecksum(string(key), value)
			report.AddAt(datadir.StoreFile, offset, 0, err)
			if err == nil {
				c.stable[string(key)] = verified
			}
		case bucket == "identity" && string(key) == string(identityKey):
			id, err := decodeIdentity(value)
			report.AddAt(datadir.StoreFile, offset, 0, err)
			if err == nil {
				c.Identity = &id
			}
		default:
			report.AddAt(datadir.StoreFile, offset, 0,
				fmt.Errorf("%w: unknown key %x in bucket %q", datadir.ErrCorrupt, key, bucket))
		}
	})
	c.Pages = scan.Pages
	if len(*report) > before { // missing items may be on the corrupt pages
		return c
	}
	for _, name := range []string{"identity", "log", "stable"} {
		if _, found := scan.Buckets[name]; !found {
			report.Add(datadir.StoreFile, fmt.Errorf("%w: bucket %q is missing", datadir.ErrCorrupt, name))
		}
	}
	if seal(scan.Buckets["log"]).contradicts(scan.txid, c.First, c.Last) {
		report.Add(datadir.StoreFile,
			fmt.Errorf("%w: checksum mismatch for the log's range, entries %d to %d", datadir.ErrCorrupt, c.First, c.Last))
	}
	if c.Identity == nil {
		report.Add(datadir.StoreFile, fmt.Errorf("identity: %w: it is missing", datadir.ErrCorrupt))
	}
	return c
}

// stableUint64 returns a number from the stable store, or 0 if it is unset or malformed.
func (c Contents) stableUint64(key string, report *datadir.Report) uint64 {
	value, there := c.stable[key]
	if !there {
		return 0
	}
	if len(value) != 8 {
		report.Add(datadir.StoreFile, fmt.Errorf("%s: %w: a number of %d bytes", key, datadir.ErrCorrupt, len(value)))
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// Terms returns the current term and the term of the last vote, each 0 if unset or malformed.
func (c Contents) Terms(report *datadir.Report) (current, voted uint64) {
	return c.stableUint64(keyTerm, report), c.stableUint64(keyVoteTerm, report)
}

// HasTerm reports whether the current term was found.
func (c Contents) HasTerm() bool {
	_, ok := c.stable[keyTerm]
	return ok
}

// Vote returns the Raft address of the candidate that received the last vote.
func (c Contents) Vote() string { return string(c.stable[keyVote]) }
