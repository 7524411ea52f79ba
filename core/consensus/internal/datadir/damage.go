package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// ErrCorrupt is wrapped by every error that reports corrupt stored data.
var ErrCorrupt = errors.New("corrupt")

// ErrMissing reports that a required file does not exist. It wraps ErrCorrupt.
var ErrMissing = fmt.Errorf("%w: the file is missing", ErrCorrupt)

// Damage describes one corrupt or missing part of a data directory.
type Damage struct {
	File    string // relative to the data directory
	Offset  int64  // byte offset in the file; -1 if unknown
	Index   uint64 // log index; 0 for none
	Problem string // description without the location
	cause   error
}

// String returns the location and the problem on one line.
func (d Damage) String() string { return d.location() + ": " + d.Problem }

// Wrap prefixes an error with the location of the damage.
func (d Damage) Wrap(cause error) error { return fmt.Errorf("%s: %w", d.location(), cause) }

func (d Damage) error() error { return d.Wrap(d.cause) }

func (d Damage) location() string {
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

// Report collects damage so that a scan can continue after the first problem.
type Report []Damage

// Add records a problem with a whole file. It ignores a nil error.
func (r *Report) Add(file string, err error) {
	if err != nil {
		*r = append(*r, Damage{File: file, Offset: -1, Problem: err.Error(), cause: err})
	}
}

// AddAt records a problem at a byte offset and log index. It ignores a nil error.
func (r *Report) AddAt(file string, offset int64, index uint64, err error) {
	if err != nil {
		*r = append(*r, Damage{File: file, Offset: offset, Index: index, Problem: err.Error(), cause: err})
	}
}

// Err returns the first problem and the number of further ones, or nil for an empty report.
func (r Report) Err() error {
	switch len(r) {
	case 0:
		return nil
	case 1:
		return r[0].error()
	}
	return fmt.Errorf("%w, and %d more: rowel raft verify lists them", r[0].error(), len(r)-1)
}

// StripPath unwraps an fs.PathError, for messages that already name the file.
func StripPath(err error) error {
	if path := (*fs.PathError)(nil); errors.As(err, &path) {
		return path.Err
	}
	return err
}
