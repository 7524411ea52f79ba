package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// Damage is one place in a data directory that is not as it was written.
type Damage struct {
	File    string // in the directory that Offline.Dir returns
	Offset  int64  // in the file, in bytes; -1: no one place
	Index   uint64 // of the log entry; 0: none
	Problem string // without the place
	cause   error
}

// String says it in a line.
func (d Damage) String() string { return d.place() + ": " + d.Problem }

// wrap makes the error of a reader that comes across the damage.
func (d Damage) Wrap(cause error) error { return fmt.Errorf("%s: %w", d.place(), cause) }

func (d Damage) error() error { return d.Wrap(d.cause) }

func (d Damage) place() string {
	var b strings.Builder
	b.WriteString(d.File)
	if d.Offset >= 0 {
		fmt.Fprintf(&b, " at byte %d", d.Offset)
	}
	if d.Index > 0 {
		fmt.Fprintf(&b, ", entry %d", d.Index)
	}
	return b.String()
}

// damages collects what is found, so that one damaged place does not hide the others.
type Report []Damage

func (d *Report) Add(file string, err error) {
	if err != nil {
		*d = append(*d, Damage{File: file, Offset: -1, Problem: err.Error(), cause: err})
	}
}

func (d *Report) AddAt(file string, offset int64, index uint64, err error) {
	if err != nil {
		*d = append(*d, Damage{File: file, Offset: offset, Index: index, Problem: err.Error(), cause: err})
	}
}

// err is what keeps a server from starting, nil for no damage.
func (d Report) Err() error {
	switch len(d) {
	case 0:
		return nil
	case 1:
		return d[0].error()
	}
	return fmt.Errorf("%w, and %d more: rowel raft verify lists them", d[0].error(), len(d)-1)
}

// ErrCorrupt is in the chain of every error that says stored bytes are not what was
// written. Nothing is repaired or removed: an operator decides.
var ErrCorrupt = errors.New("corrupt")

var ErrMissing = fmt.Errorf("%w: the file is gone", ErrCorrupt)

// bare returns the cause of a file's error without the path, which stands before it.
func StripPath(err error) error {
	if path := (*fs.PathError)(nil); errors.As(err, &path) {
		return path.Err
	}
	return err
}
