package snapfile

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// This file reads snapshots without raft.FileSnapshotStore, whose constructor writes to the directory.

const (
	metaFile         = "meta.json"
	stateFile        = "state.bin"
	unfinishedSuffix = ".tmp"
)

// metadata is the content of meta.json.
type metadata struct {
	raft.SnapshotMeta
	CRC []byte // CRC-64 (ECMA) of state.bin, big-endian
}

// List returns the names of the finished snapshots in a data directory, newest first, and of those that a crash
// left partly written or partly removed. Only a snapshot older than the retained ones can be partly removed.
func List(dir string) (finished, unfinished []string, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, datadir.SnapshotsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	for _, entry := range entries {
		switch {
		case !entry.IsDir():
		case strings.HasSuffix(entry.Name(), unfinishedSuffix):
			unfinished = append(unfinished, entry.Name())
		default:
			finished = append(finished, entry.Name())
		}
	}
	slices.SortFunc(finished, func(a, b string) int { return slices.Compare(parseName(b), parseName(a)) })
	for i := len(finished) - 1; i >= retained; i-- {
		if isPartlyRemoved(dir, finished[i]) {
			unfinished = append(unfinished, finished[i])
			finished = slices.Delete(finished, i, i+1)
		}
	}
	slices.Sort(unfinished)
	return finished, unfinished, err
}

func isPartlyRemoved(dir, name string) bool {
	return slices.ContainsFunc([]string{metaFile, stateFile}, func(file string) bool {
		_, err := os.Stat(filepath.Join(dir, relativePath(name, file)))
		return errors.Is(err, fs.ErrNotExist)
	})
}

// parseName returns the term, index and Unix milliseconds in a snapshot's name, or nil if it is not numeric.
func parseName(name string) []int64 {
	var numbers []int64
	for part := range strings.SplitSeq(name, "-") {
		n, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return nil
		}
		numbers = append(numbers, n)
	}
	return numbers
}

// Info describes a snapshot on disk.
type Info struct {
	raft.SnapshotMeta
	Header    SnapshotHeader // zero if the state file is unreadable
	WrittenAt time.Time      // from the snapshot's name; zero if that has no timestamp
}

// Stat reads a snapshot's metadata and header and checks its size, adding any damage to the report.
// It returns false if the metadata is unreadable.
func Stat(dir, name string, report *datadir.Report) (Info, bool) {
	meta, err := readMeta(dir, name)
	if err != nil {
		report.Add(relativePath(name, metaFile), err)
		return Info{}, false
	}
	header, err := readStateHeader(dir, name, meta.Size)
	report.Add(StatePath(name), err)
	return Info{SnapshotMeta: meta.SnapshotMeta, Header: header, WrittenAt: writtenAt(name)}, true
}

// Verify checks the size and checksum of a snapshot's state file and then passes the file to restore.
// On any failure, including that of restore, it adds to the report and returns false.
func Verify(dir, name string, report *datadir.Report, restore func(io.Reader) error) (raft.SnapshotMeta, bool) {
	meta, err := readMeta(dir, name)
	if err != nil {
		report.Add(relativePath(name, metaFile), err)
		return raft.SnapshotMeta{}, false
	}
	err = verifyState(filepath.Join(dir, StatePath(name)), meta, restore)
	report.Add(StatePath(name), err)
	return meta.SnapshotMeta, err == nil
}

func verifyState(path string, meta metadata, restore func(io.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return datadir.StripPath(err)
	}
	defer file.Close() //nolint:errcheck // read only
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	size, err := io.Copy(sum, file)
	switch {
	case err != nil:
		return datadir.StripPath(err)
	case size != meta.Size:
		return fmt.Errorf("%w: %d bytes, %d were written", datadir.ErrCorrupt, size, meta.Size)
	case string(sum.Sum(nil)) != string(meta.CRC):
		return fmt.Errorf("%w: checksum does not match that in %s", datadir.ErrCorrupt, metaFile)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return datadir.StripPath(err)
	}
	return restore(file)
}

// StatePath returns the path of a snapshot's state file, relative to the data directory.
func StatePath(name string) string { return relativePath(name, stateFile) }

func readMeta(dir, name string) (meta metadata, err error) {
	b, err := os.ReadFile(filepath.Join(dir, relativePath(name, metaFile)))
	if err != nil {
		return meta, datadir.StripPath(err)
	}
	if err := json.Unmarshal(b, &meta); err != nil {
		return meta, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	if meta.ID != name {
		return meta, fmt.Errorf("%w: it belongs to snapshot %q", datadir.ErrCorrupt, meta.ID)
	}
	if meta.Version < raft.SnapshotVersionMin || meta.Version > raft.SnapshotVersionMax {
		return meta,
			fmt.Errorf("snapshot version %d, this rowel reads %d to %d", meta.Version, raft.SnapshotVersionMin, raft.SnapshotVersionMax)
	}
	return meta, nil
}

// readStateHeader checks the size of a state file and reads its header.
func readStateHeader(dir, name string, size int64) (header SnapshotHeader, err error) {
	file, err := os.Open(filepath.Join(dir, StatePath(name)))
	if err != nil {
		return header, datadir.StripPath(err)
	}
	defer file.Close() //nolint:errcheck // read only
	info, err := file.Stat()
	if err != nil {
		return header, datadir.StripPath(err)
	}
	if info.Size() != size {
		return header, fmt.Errorf("%w: %d bytes, %d were written", datadir.ErrCorrupt, info.Size(), size)
	}
	return readHeader(bufio.NewReader(file))
}

// relativePath returns the path of a snapshot's file, relative to the data directory.
func relativePath(name, file string) string { return filepath.Join(datadir.SnapshotsDir, name, file) }

// writtenAt returns the timestamp in a snapshot's name.
func writtenAt(name string) time.Time {
	numbers := parseName(name)
	if len(numbers) != 3 {
		return time.Time{}
	}
	return time.UnixMilli(numbers[2])
}
