package state

import (
	"fmt"
	"io"
	"time"

	"github.com/rowelhq/rowel/core/state/internal/snapshots"
)

// Snapshot is a state to be written out. It holds a view, so taking one costs nothing
// and nothing that happens later changes what it writes.
type Snapshot struct {
	view  *View
	level uint32
}

// Snapshot returns the newest state for writing. It never fails today; the error is
// Raft's convention.
func (s *Store) Snapshot() (*Snapshot, error) {
	s.writer.Lock()
	defer s.writer.Unlock()
	return &Snapshot{view: s.View(), level: s.level}, nil
}

// Index returns the index of the last entry in the snapshot.
func (s *Snapshot) Index() uint64 { return s.view.Index() }

// Time returns the time of that entry.
func (s *Snapshot) Time() time.Time { return s.view.Time() }

// WriteTo streams the snapshot, as core/wire/log.proto describes it, followed by the
// checksum. Equal states write equal bytes. It returns the bytes written and the first
// error of w.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	return snapshots.Write(w, &s.view.state, s.level)
}

// Restore replaces the state by a snapshot's. It is all or nothing: after an error the
// store is as it was. The error says at which byte the snapshot is wrong: cut short,
// changed, out of order, or written by a version that this one does not understand.
// Those who wait on an older view's Changed are woken.
//
// Restore reads r to its end and does not close it.
func (s *Store) Restore(r io.Reader) error {
	s.writer.Lock()
	defer s.writer.Unlock()
	next, err := snapshots.Read(r, 0)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	s.publish(*next)
	return nil
}

// ReadSnapshot returns the state in a snapshot, without a store. Its errors are Restore's.
func ReadSnapshot(r io.Reader) (*View, error) {
	read, err := snapshots.Read(r, 0)
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return newView(*read), nil
}
