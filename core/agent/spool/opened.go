package spool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxOpened bounds the inodes that these notes take.
const maxOpened = 20_000

// FileID identifies a file. It has no device, whose number changes when a network file system is mounted again.
type FileID struct {
	Inode uint64
	Born  int64 // in Unix nanoseconds; 0: the file system does not tell
}

// Is reports whether two IDs are of the same file. The zero value is of none.
func (id FileID) Is(other FileID) bool {
	wasReused := id.Born != 0 && other.Born != 0 && id.Born != other.Born
	return id.Inode != 0 && id.Inode == other.Inode && !wasReused
}

func (s *Spool) openedPath(a Attempt, stream string) string {
	return filepath.Join(s.dir, "opened", a.String()+stream)
}

// NoteOpened records which file an attempt has opened for a stream. The note is a link, which takes one call and no block.
func (s *Spool) NoteOpened(a Attempt, stream string, id FileID) error {
	path := s.openedPath(a, stream)
	_ = os.Remove(path) // a restored cluster may repeat an attempt
	return os.Symlink(fmt.Sprint(id.Inode, " ", id.Born), path)
}

// Opened returns what NoteOpened has recorded.
func (s *Spool) Opened(a Attempt, stream string) (id FileID, known bool) {
	text, err := os.Readlink(s.openedPath(a, stream))
	if err == nil {
		_, err = fmt.Sscan(text, &id.Inode, &id.Born)
	}
	return id, err == nil
}

// SweepOpened removes the older half of the notes once there are too many, except those of held attempts.
func (s *Spool) SweepOpened(held func(Attempt) bool) error {
	dir := filepath.Join(s.dir, "opened")
	entries, err := os.ReadDir(dir)
	if len(entries) <= maxOpened {
		return err
	}
	var notes []fs.FileInfo
	for _, entry := range entries {
		attempt, _ := ParseAttempt(strings.TrimSuffix(entry.Name(), filepath.Ext(entry.Name()))) // another file goes too
		if info, err := entry.Info(); err == nil && !held(attempt) {
			notes = append(notes, info)
		}
	}
	slices.SortFunc(notes, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, note := range notes[min(len(notes), maxOpened/2):] { // so that the next sweeps have nothing to do
		err = errors.Join(err, os.Remove(filepath.Join(dir, note.Name())))
	}
	return err
}
