package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// walContents is the current generation of a WAL.
type walContents struct {
	header  walHeader
	records []Record // in index order
	end     int64    // offset after the last batch
}

// readWAL reads the WAL and checks that it belongs to the incarnation owner, unless that is "". Corruption is added
// to the report; the error is for I/O failures.
func readWAL(dir, owner string, report *datadir.Report) (c walContents, err error) {
	path := filepath.Join(dir, walFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		report.Add(walFile, datadir.ErrMissing)
		return c, nil
	}
	if err != nil {
		return c, err
	}
	if info.Size() != walBytes {
		report.Add(walFile, fmt.Errorf("%w: it has %d bytes, not %d", datadir.ErrCorrupt, info.Size(), walBytes))
		return c, nil
	}
	file, err := os.ReadFile(path)
	if err != nil {
		return c, err
	}
	return decodeWAL(file, owner, report), nil
}

func decodeWAL(file []byte, owner string, report *datadir.Report) (c walContents) {
	last, err := newestHeader(file, owner, report)
	if err == nil {
		c.header = last
		c.readBatches(file, report)
	}
	return c
}

// newestHeader returns the header of the current generation. Both headers must be intact, because a corrupt one
// could be the newer.
func newestHeader(file []byte, owner string, report *datadir.Report) (last walHeader, err error) {
	for at := int64(0); at < walStart; at += walPage {
		h, problem := decodeWALHeader(file[at:])
		if problem == nil && owner != "" && h.owner != owner {
			problem = fmt.Errorf("%w: it is the write-ahead log of another store", datadir.ErrCorrupt)
		}
		report.AddAt(walFile, at, 0, problem)
		err = errors.Join(err, problem)
		if h.generation >= last.generation {
			last = h
		}
	}
	return last, err
}

// readBatches reads up to the first invalid batch, which can be a torn, unacknowledged write. Batches are written
// one at a time, so an intact batch after it proves that durable entries were corrupted.
func (c *walContents) readBatches(file []byte, report *datadir.Report) {
	c.end = walStart
	for c.end < int64(len(file)) {
		entries, next, ok := c.header.decodeBatch(file, c.end)
		if !ok {
			break
		}
		c.records = append(c.records, entries...)
		c.end = next
	}
	for at := c.end + walPage; at < int64(len(file)); at += walPage {
		if later, _, ok := c.header.decodeBatch(file, at); ok && len(later) > 0 {
			report.AddAt(walFile, c.end, 0,
				fmt.Errorf("%w: the entries before entry %d cannot be read", datadir.ErrCorrupt, later[0].Index))
			return
		}
	}
}
