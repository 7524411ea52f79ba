package raftcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
)

// snapshotFile is a snapshot being written. It has a temporary name until it is verified.
type snapshotFile struct {
	path string
	file *renameio.PendingFile
}

// newSnapshotFile creates a temporary file with mode 0600 beside path.
func newSnapshotFile(path string) (*snapshotFile, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, cannotCreate(fmt.Errorf("%s is not a regular file", path))
	}
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)))
	if err != nil {
		return nil, cannotCreate(command.TrimPathError(err))
	}
	return &snapshotFile{path: path, file: file}, nil
}

// begin truncates the file and returns a writer that reports the running byte count to sent.
func (s *snapshotFile) begin(sent func(int)) (io.Writer, error) {
	if err := s.file.Truncate(0); err != nil {
		return nil, cannotCreate(err)
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return nil, cannotCreate(err)
	}
	return &countingWriter{w: s.file, progress: sent}, nil
}

// complete syncs and verifies the file, then renames it into place.
func (s *snapshotFile) complete() (contents backupContents, size int64, err error) {
	if err := s.file.Sync(); err != nil {
		return contents, 0, cannotCreate(err)
	}
	if _, err = s.file.Seek(0, io.SeekStart); err == nil {
		contents, err = inspectFile(s.file.File, io.Discard)
	}
	if err != nil {
		return contents, 0, fmt.Errorf("the snapshot received from the controller is corrupt and was discarded: %w", err)
	}
	info, err := s.file.Stat()
	if err != nil {
		return contents, 0, cannotCreate(err)
	}
	if err := s.file.CloseAtomicallyReplace(); err != nil {
		return contents, 0, cannotCreate(err)
	}
	return contents, info.Size(), syncDir(filepath.Dir(s.path))
}

// discard removes the temporary file unless complete succeeded.
func (s *snapshotFile) discard() { _ = s.file.Cleanup() }

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return cannotCreate(err)
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil {
		return cannotCreate(err)
	}
	return nil
}

func cannotCreate(err error) error {
	return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("write the snapshot: %w", err)}
}

// countingWriter reports the total number of bytes written.
type countingWriter struct {
	w        io.Writer
	total    int
	progress func(int)
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.total += n
	c.progress(c.total)
	if err != nil {
		return n, cannotCreate(err)
	}
	return n, nil
}
