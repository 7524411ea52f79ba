package spool

import (
	"errors"
	"fmt"
	"os"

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
