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

// openWALFiles refuses a directory without an index: raft-wal would begin an empty log there.
func openWALFiles(path string, logger hclog.Logger) (log *raftwal.WAL, err error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	if _, err := os.Stat(filepath.Join(path, segmentsIndex)); err != nil && len(entries) > 0 {
		return nil, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	err = guard(func() (err error) {
		if len(entries) > 0 {
			err = finishRotation(path)
		}
		if err == nil {
			log, err = raftwal.Open(path, raftwal.WithLogger(logger), raftwal.WithSegmentSize(segmentBytes),
				raftwal.WithSegmentFiler(segment.NewFiler(path, writtenFiles{walfs.New()})))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, datadir.ErrCorrupt, err)
	}
	return log, nil
}

// segmentBytes is what a file has room for: it is written once before it is used, which holds up who appends.
var segmentBytes = 8 << 20

// writtenFiles makes files whose room is written and not only reserved, as raft-wal has it: see makeWAL.
type writtenFiles struct{ *walfs.FS }

func (w writtenFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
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

// finishRotation does what is left to do if the process ended between the last write to a full file and the
// note that there is a next one. raft-wal 0.4.1 opens such a log, and refuses to add anything to it.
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
	next.ID, next.BaseIndex, next.MinIndex, next.CreateTime = state.NextSegmentID, full.MaxIndex+1, full.MaxIndex+1, time.Now()
	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return index.CommitState(state)
}

// readSegments shows the records of the log of a server that does not run, from a copy: raft-wal
// cannot open its files without the means to change them.
func readSegments(dir string, found *datadir.Report, show func(Record)) (first, last uint64, err error) {
	path, err := os.MkdirTemp("", "rowel-log-")
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(path) //nolint:errcheck // a copy
	if err := os.CopyFS(path, os.DirFS(filepath.Join(dir, segmentsDir))); err != nil {
		return 0, 0, err
	}
	log, err := openWALFiles(path, hclog.NewNullLogger())
	if err != nil {
		found.Add(segmentsDir, err)
		return 0, 0, nil
	}
	l := &segments{log: log}
	defer log.Close() //nolint:errcheck // a copy
	first, last, err = l.ends()
	for at := max(first, 1); at <= last && err == nil; at++ {
		bytes, problem := l.record(at)
		if problem != nil {
			found.Add(segmentsDir, problem)
			continue
		}
		show(Record{Index: at, Bytes: bytes, File: segmentsDir, Offset: -1})
	}
	return first, last, err
}
