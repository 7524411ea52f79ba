package consensus

import (
	"context"
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
)

// TakeSnapshot compacts the log of this member and returns the snapshot that came of it,
// for OpenSnapshot to read, and its length in bytes. It holds everything that was applied
// here before the call; after Barrier that is everything that was acknowledged anywhere.
// The caller closes it. An Unavailable error says that there is none at the moment.
func (m *Member) TakeSnapshot(ctx context.Context) (io.ReadCloser, int64, error) {
	if err := m.server.Usable(); err != nil {
		return nil, 0, err
	}
	r := m.server.Raft.Load()
	if r == nil {
		return nil, 0, m.server.NotLeader()
	}
	taken := make(chan raft.SnapshotFuture, 1)
	go func() { // ends when the snapshot is written, or with raft
		future := r.Snapshot()
		_ = future.Error()
		taken <- future
	}()
	select {
	case future := <-taken:
		return m.openTaken(future)
	case <-ctx.Done():
		return nil, 0, core.Errorf(core.Unavailable, "take snapshot: %w", ctx.Err())
	case <-m.server.Failure.Done:
		return nil, 0, m.server.Gone()
	case <-m.server.Ctx.Done():
		return nil, 0, m.server.Gone()
	}
}

func (m *Member) openTaken(future raft.SnapshotFuture) (io.ReadCloser, int64, error) {
	err := future.Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return m.openRestored()
	}
	var meta *raft.SnapshotMeta
	var snapshot io.ReadCloser
	if err == nil {
		meta, snapshot, err = future.Open()
	}
	if err == nil {
		return snapshot, meta.Size, nil
	}
	if gone := m.server.Usable(); gone != nil {
		return nil, 0, gone
	}
	return nil, 0, core.Errorf(core.Unavailable, "take snapshot: %w", err)
}

// openRestored returns the snapshot from which the member started. That is its state until it applies an entry.
func (m *Member) openRestored() (io.ReadCloser, int64, error) {
	stored, err := m.parts.snapshots.List()
	if err == nil && len(stored) == 0 {
		return nil, 0, core.Errorf(core.Unavailable, "this controller has no state yet")
	}
	var meta *raft.SnapshotMeta
	var snapshot io.ReadCloser
	if err == nil {
		meta, snapshot, err = m.parts.snapshots.Open(stored[0].ID)
	}
	if err != nil {
		return nil, 0, core.Errorf(core.Unavailable, "open the last snapshot: %w", err)
	}
	return snapshot, meta.Size, nil
}
