package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	raftwal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// openSegmentFiles opens raft-wal's files. It rejects segments without an index, which raft-wal would treat as an
// empty log.
func openSegmentFiles(path string, logger hclog.Logger) (log *raftwal.WAL, err error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	if _, err := os.Stat(filepath.Join(path, segmentsIndex)); err != nil && len(entries) > 0 {
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	err = catchFaults(func() (err error) {
		if len(entries) > 0 {
			err = finishRotation(path)
		}
		if err == nil {
			log, err = raftwal.Open(path, raftwal.WithLogger(logger), raftwal.WithSegmentSize(segmentBytes),
				raftwal.WithSegmentFiler(segment.NewFiler(path, zeroFilledFS{walfs.New()})))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, datadir.ErrCorrupt, err)
	}
	return log, nil
}

// segmentBytes is the size of a segment file. Appends wait while a new one is zero-filled. Tests lower it.
var segmentBytes = 8 << 20

// zeroFilledFS fills new files with zeros instead of using fallocate; see createWAL for the reason.
type zeroFilledFS struct{ *walfs.FS }

func (w zeroFilledFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := w.FS.Create(dir, name, 0)
	if err != nil {
		return nil, err
	}
	if _, err = file.WriteAt(make([]byte, size), 0); err == nil {
		err = file.Sync()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// finishRotation completes a segment rotation that a crash interrupted. raft-wal 0.4.1 opens a log whose last
// segment is sealed, but rejects all appends to it.
func finishRotation(path string) (err error) {
	var index metadb.BoltMetaDB
	defer func() { err = errors.Join(err, index.Close()) }()
	state, err := index.Load(path)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	full := &state.Segments[len(state.Segments)-1]
	file, err := segment.NewFiler(path, walfs.New()).RecoverTail(*full)
	if errors.Is(err, fs.ErrNotExist) || !full.SealTime.IsZero() {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // nothing is written to it
	sealed, at, err := file.Sealed()
	if err != nil || !sealed {
		return err
	}
	next := *full
	full.IndexStart, full.MaxIndex, full.SealTime = at, file.LastIndex(), time.Now()
	next.ID, next.BaseIndex, next.MinIndex = state.NextSegmentID, full.MaxIndex+1, full.MaxIndex+1
	next.CreateTime = time.Now()
	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return index.CommitState(state)
}

// scanSegments visits the records of a closed log. It works on a copy because raft-wal has no read-only mode.
func scanSegments(dir string, report *datadir.Report, visit func(Record)) (first, last uint64, err error) {
	path, err := os.MkdirTemp("", "rowel-log-")
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(path) //nolint:errcheck // a copy
	if err := os.CopyFS(path, os.DirFS(filepath.Join(dir, segmentsDir))); err != nil {
		return 0, 0, err
	}
	log, err := openSegmentFiles(path, hclog.NewNullLogger())
	if err != nil {
		report.Add(segmentsDir, err)
		return 0, 0, nil
	}
	s := &segmentStore{log: log}
	defer log.Close() //nolint:errcheck // a copy
	first, last, err = s.bounds()
	for at := max(first, 1); at <= last && err == nil; at++ {
		bytes, problem := s.record(at)
		if problem != nil {
			report.Add(segmentsDir, problem)
			continue
		}
		visit(Record{Index: at, Bytes: bytes, File: segmentsDir, Offset: -1})
	}
	return first, last, err
}
