package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// walContents is what a write-ahead log holds.
type walContents struct {
	header  walHeader // of the last round
	records []Record  // of the last round, in the order of their indexes
	end     int64     // of the last batch
}

// readWAL reads the write-ahead log of the store that owner is the incarnation of, "" for
// any. It collects what is damaged. The error is one of opening the file.
func readWAL(dir, owner string, found *datadir.Report) (c walContents, err error) {
	path := filepath.Join(dir, walFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		found.Add(walFile, datadir.ErrMissing)
		return c, nil
	}
	if err != nil {
		return c, err
	}
	if info.Size() != walBytes {
		found.Add(walFile, fmt.Errorf("%w: it has %d bytes, not %d", datadir.ErrCorrupt, info.Size(), walBytes))
		return c, nil
	}
	file, err := os.ReadFile(path)
	if err != nil {
		return c, err
	}
	return decodeWAL(file, owner, found), nil
}

func decodeWAL(file []byte, owner string, found *datadir.Report) (c walContents) {
	last, err := lastRound(file, owner, found)
	if err == nil {
		c.header = last
		c.readBatches(file, found)
	}
	return c
}

// lastRound returns the newer header. One that is damaged cannot be done without, even if
// the other is whole: it may be the newer.
func lastRound(file []byte, owner string, found *datadir.Report) (last walHeader, err error) {
	for at := int64(0); at < walStart; at += walPage {
		h, problem := decodeWALHeader(file[at:])
		if problem == nil && owner != "" && h.owner != owner {
			problem = fmt.Errorf("%w: it is the write-ahead log of another store", datadir.ErrCorrupt)
		}
		found.AddAt(walFile, at, 0, problem)
		err = errors.Join(err, problem)
		if h.round >= last.round {
			last = h
		}
	}
	return last, err
}

// readBatches reads up to the first place without a whole batch. There the log ends, and
// what is there may be the rest of a write that was interrupted and nobody was told of.
// But a batch is begun only when the one before is on disk: if another one follows, what
// is not whole was, and may have been acknowledged.
func (c *walContents) readBatches(file []byte, found *datadir.Report) {
	c.end = walStart
	for c.end < int64(len(file)) {
		entries, next, ok := c.header.readBatch(file, c.end)
		if !ok {
			break
		}
		c.records = append(c.records, entries...)
		c.end = next
	}
	for at := c.end + walPage; at < int64(len(file)); at += walPage {
		if later, _, ok := c.header.readBatch(file, at); ok && len(later) > 0 {
			found.AddAt(walFile, c.end, 0, fmt.Errorf("%w: the entries before entry %d cannot be read", datadir.ErrCorrupt, later[0].Index))
			return
		}
	}
}
