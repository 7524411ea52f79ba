package spool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
)

// Writing is the record of an attempt in the hands of its shim, from the beginning to the end.
type Writing struct {
	spool   *Spool
	attempt Attempt
	file    *os.File
}

// Begin writes the first line of an attempt's record; it is an error if there is one. The caller closes it.
func (s *Spool) Begin(a Attempt) (*Writing, error) {
	w, err := s.open(a, os.O_CREATE|os.O_EXCL)
	if err != nil {
		return nil, err
	}
	if err := w.add(recordLine{Begun: &recordBegun{Job: uint64(a.Job), Attempt: a.Number}}); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

func (s *Spool) open(a Attempt, flags int) (*Writing, error) {
	file, err := s.OpenFile(s.RecordPath(a), os.O_WRONLY|os.O_APPEND|flags)
	if err != nil {
		return nil, fmt.Errorf("spool record: %w", err)
	}
	return &Writing{s, a, file}, nil
}

// Started adds the job's first process.
func (w *Writing) Started(p Process) error { return w.add(recordLine{Process: &p}) }

// Exited adds the result of the job's processes, which counts if no end follows.
func (w *Writing) Exited(report core.JobReport) error {
	return w.add(recordLine{Exit: endLine(report).End})
}

// Ended adds the end of the attempt. It needs no room on the disk beyond the block that Begin took.
func (w *Writing) Ended(report core.JobReport) error { return w.add(endLine(report)) }

// Close lets go of the record, which stays.
func (w *Writing) Close() error { return w.file.Close() }

func (w *Writing) add(line recordLine) error {
	text, err := line.encode()
	if err != nil {
		return fmt.Errorf("spool record of job %s: %w", w.attempt, err)
	}
	if err := w.spool.appendAll(w.file, text); err != nil { // one write: whole or, if killed half way, without its newline
		return fmt.Errorf("spool record: %w", err)
	}
	return nil
}

// Ended adds the end of an attempt to its record in the place of a shim that is dead.
func (s *Spool) Ended(report core.JobReport) error {
	w, err := s.open(Reported(report), 0)
	if err != nil {
		return err
	}
	return errors.Join(w.Ended(report), w.Close())
}

// Sync makes the record of an attempt survive a power failure, unless it was acknowledged and removed.
func (s *Spool) Sync(a Attempt) error {
	if err := syncWithDirectory(s.RecordPath(a)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("sync the spool record of job %s: %w", a, err)
	}
	return nil
}

func syncWithDirectory(path string) error {
	for _, name := range []string{path, filepath.Dir(path)} {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	return nil
}
