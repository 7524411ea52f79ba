package spool

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// SmallOutput is the size up to which an output file may use the spool's reserve.
const SmallOutput = 64 << 10

// maxReserve bounds the reserve, which is a sixteenth of a small file system.
const maxReserve = 16 << 20

// IsFull reports whether an error says that a file system has no space or inodes left.
func IsFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// WithRoom calls write until it does not fail for lack of space, and drops one output file of a finished job before
// each repetition. It returns the last error of write.
func (s *Spool) WithRoom(write func() error) error {
	err := write()
	if !IsFull(err) {
		return err
	}
	disk, _ := s.disk()
	minSize := int64(1)
	if disk.Files > 0 && disk.Ffree == 0 {
		minSize = 0
	}
	s.dropFinished(minSize, func() bool {
		err = write()
		return !IsFull(err)
	})
	return err
}

// Reserve reports whether so many bytes can be written without using the reserve, which keeps one job's output from
// filling the spool for the records, scripts and small output of all others. It drops large output of finished jobs
// if that is needed.
func (s *Spool) Reserve(bytes int) bool {
	fits := func() bool {
		disk, err := s.disk()
		block := uint64(disk.Bsize)
		return err != nil || disk.Blocks == 0 || disk.Bavail*block >= uint64(bytes)+min(disk.Blocks*block/16, maxReserve)
	}
	return fits() || s.dropFinished(SmallOutput+1, fits)
}

// Holds reports whether a path is on the spool's file system.
func (s *Spool) Holds(path string) bool {
	var spool, other unix.Stat_t
	return unix.Stat(s.dir, &spool) == nil && unix.Stat(path, &other) == nil && spool.Dev == other.Dev
}

func (s *Spool) disk() (disk unix.Statfs_t, err error) {
	err = unix.Statfs(s.dir, &disk)
	return disk, err
}

// dropFinished removes finished jobs' output files of at least minSize bytes until enough returns true, and reports
// whether it did. It reads only the records, so shims can call it too.
func (s *Spool) dropFinished(minSize int64, enough func() bool) bool {
	files, _ := s.outputs(func(a Attempt) bool { // without a listing there is nothing to drop
		r, err := s.Read(a)
		return r.End == nil && !errors.Is(err, fs.ErrNotExist)
	})
	for _, file := range dropOrder(slices.DeleteFunc(files, func(f fs.FileInfo) bool { return f.Size() < minSize })) {
		if s.dropOutput(file) == nil && enough() {
			return true
		}
	}
	return enough() // another process may have removed them first
}

// writeFile is os.WriteFile with room. It leaves no partial file.
func (s *Spool) writeFile(path string, data []byte, mode fs.FileMode) error {
	return s.WithRoom(func() error {
		err := os.WriteFile(path, data, mode)
		if IsFull(err) {
			_ = dropFile(path) // the first error says more
		}
		return err
	})
}

// appendAll appends all of data or nothing: a partial record would hide all later ones.
func (s *Spool) appendAll(file *os.File, data []byte) error {
	return s.WithRoom(func() error {
		written, err := file.Write(data)
		if err == nil || written == 0 {
			return err
		}
		if info, statErr := file.Stat(); statErr == nil {
			err = errors.Join(err, file.Truncate(info.Size()-int64(written)))
		}
		return err
	})
}

// OpenFile is os.OpenFile for a file in the spool that only its owner can access, with room.
func (s *Spool) OpenFile(path string, flags int) (file *os.File, err error) {
	err = s.WithRoom(func() (err error) {
		file, err = os.OpenFile(path, flags, 0o600)
		return err
	})
	return file, err
}
