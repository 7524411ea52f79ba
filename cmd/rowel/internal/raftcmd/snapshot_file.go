package raftcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/controller"
)

// snapshotFile is a snapshot on its way to disk. It has another name until it is whole.
type snapshotFile struct {
	path string
	file *os.File // nil once it is complete
}

// newSnapshotFile makes an empty file beside path, for its owner alone.
func newSnapshotFile(path string) (*snapshotFile, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, cannotCreate(fmt.Errorf("%s is not a file", path))
	}
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*.tmp")
	if err != nil {
		return nil, cannotCreate(command.TrimPathError(err))
	}
	return &snapshotFile{path: path, file: file}, nil
}

// begin empties the file and returns what adds to it; sent hears how many bytes it has.
func (s *snapshotFile) begin(sent func(int)) (io.Writer, error) {
	if err := s.file.Truncate(0); err != nil {
		return nil, cannotCreate(err)
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return nil, cannotCreate(err)
	}
	return &countedWriter{w: s.file, sent: sent}, nil
}

// complete makes the file durable, reads it back and gives it its name.
func (s *snapshotFile) complete() (contents controller.SnapshotContents, size int64, err error) {
	if err := s.file.Sync(); err != nil {
		return contents, 0, cannotCreate(err)
	}
	if _, err = s.file.Seek(0, io.SeekStart); err == nil {
		contents, err = controller.InspectSnapshot(s.file)
	}
	if err != nil {
		return contents, 0, fmt.Errorf("what the controller sent is not whole, and was thrown away: %w", err)
	}
	info, err := s.file.Stat()
	if err != nil {
		return contents, 0, cannotCreate(err)
	}
	if err := os.Rename(s.file.Name(), s.path); err != nil {
		return contents, 0, cannotCreate(err)
	}
	_ = s.file.Close() // its bytes are on disk
	s.file = nil
	return contents, info.Size(), syncDir(filepath.Dir(s.path))
}

// discard removes a file that did not become whole.
func (s *snapshotFile) discard() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
}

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

// countedWriter tells how many bytes went through.
type countedWriter struct {
	w     io.Writer
	total int
	sent  func(int)
}

func (c *countedWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.total += n
	c.sent(c.total)
	if err != nil {
		return n, cannotCreate(err)
	}
	return n, nil
}
