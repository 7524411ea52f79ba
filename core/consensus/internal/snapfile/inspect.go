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

// This file reads the directories that raft.FileSnapshotStore writes, without what that
// store does when it is opened: it makes the directory and tries to write in it.

const (
	snapshotMetaFile  = "meta.json"
	snapshotStateFile = "state.bin"
	unfinishedSuffix  = ".tmp"
)

// snapshotMeta is meta.json.
type snapshotMeta struct {
	raft.SnapshotMeta
	CRC []byte // CRC-64 (ECMA) of state.bin, big-endian
}

// snapshotNames returns the finished snapshots, the newest first, and what was half
// written or half removed when a process ended. The snapshot store removes a snapshot's
// files one by one, but only while newer ones are there.
func List(dir string) (finished, unfinished []string, err error) {
	found, err := os.ReadDir(filepath.Join(dir, datadir.SnapshotsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	for _, entry := range found {
		switch {
		case !entry.IsDir():
		case strings.HasSuffix(entry.Name(), unfinishedSuffix):
			unfinished = append(unfinished, entry.Name())
		default:
			finished = append(finished, entry.Name())
		}
	}
	slices.SortFunc(finished, func(a, b string) int { return slices.Compare(nameNumbers(b), nameNumbers(a)) })
	for i := len(finished) - 1; i >= snapshotsKept; i-- {
		if isHalfRemoved(dir, finished[i]) {
			unfinished = append(unfinished, finished[i])
			finished = slices.Delete(finished, i, i+1)
		}
	}
	slices.Sort(unfinished)
	return finished, unfinished, err
}

func isHalfRemoved(dir, name string) bool {
	return slices.ContainsFunc([]string{snapshotMetaFile, snapshotStateFile}, func(file string) bool {
		_, err := os.Stat(filepath.Join(dir, snapshotFile(name, file)))
		return errors.Is(err, fs.ErrNotExist)
	})
}

// nameNumbers returns the term, index and milliseconds in a snapshot's name, nothing for
// another name.
func nameNumbers(name string) []int64 {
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
func Stat(dir, name string, found *datadir.Report) (Info, bool) {
	meta, err := readSnapshotMeta(dir, name)
	if err != nil {
		found.Add(snapshotFile(name, snapshotMetaFile), err)
		return Info{}, false
	}
	header, err := readSnapshotState(dir, name, meta.Size)
	found.Add(StatePath(name), err)
	return Info{SnapshotMeta: meta.SnapshotMeta, Header: header, WrittenAt: writtenAt(name)}, true
}

// Verify checks the size and checksum of a snapshot's state file and then passes the file to restore.
// On any failure, including that of restore, it adds to the report and returns false.
func Verify(dir, name string, found *datadir.Report, restore func(io.Reader) error) (raft.SnapshotMeta, bool) {
	meta, err := readSnapshotMeta(dir, name)
	if err != nil {
		found.Add(snapshotFile(name, snapshotMetaFile), err)
		return raft.SnapshotMeta{}, false
	}
	err = verifyState(filepath.Join(dir, StatePath(name)), meta, restore)
	found.Add(StatePath(name), err)
	return meta.SnapshotMeta, err == nil
}

func verifyState(path string, meta snapshotMeta, restore func(io.Reader) error) error {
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
		return fmt.Errorf("%w: checksum does not match that in %s", datadir.ErrCorrupt, snapshotMetaFile)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return datadir.StripPath(err)
	}
	return restore(file)
}

// StatePath returns the path of a snapshot's state file, relative to the data directory.
func StatePath(name string) string { return snapshotFile(name, snapshotStateFile) }

func readSnapshotMeta(dir, name string) (meta snapshotMeta, err error) {
	b, err := os.ReadFile(filepath.Join(dir, snapshotFile(name, snapshotMetaFile)))
	if err != nil {
		return meta, datadir.StripPath(err)
	}
	if err := json.Unmarshal(b, &meta); err != nil {
		return meta, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
	}
	if meta.ID != name {
		return meta, fmt.Errorf("%w: it is of snapshot %q", datadir.ErrCorrupt, meta.ID)
	}
	if meta.Version < raft.SnapshotVersionMin || meta.Version > raft.SnapshotVersionMax {
		return meta, fmt.Errorf("snapshot version %d, this rowel reads %d to %d", meta.Version, raft.SnapshotVersionMin, raft.SnapshotVersionMax)
	}
	return meta, nil
}

// readSnapshotState reads how the state begins, and compares its length with what it
// should be.
func readSnapshotState(dir, name string, size int64) (header SnapshotHeader, err error) {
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
	return readSnapshotHeader(bufio.NewReader(file))
}

// snapshotFile returns the path of a snapshot's file in the data directory.
func snapshotFile(name, file string) string { return filepath.Join(datadir.SnapshotsDir, name, file) }

// writtenAt reads the time in a snapshot's name.
func writtenAt(name string) time.Time {
	numbers := nameNumbers(name)
	if len(numbers) != 3 {
		return time.Time{}
	}
	return time.UnixMilli(numbers[2])
}
