package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
)

// Take takes a snapshot and returns it with its size. The caller closes it.
func Take(ctx context.Context, server *local.Server, store raft.SnapshotStore) (io.ReadCloser, int64, error) {
	if err := server.Usable(); err != nil {
		return nil, 0, err
	}
	r := server.Raft.Load()
	if r == nil {
		return nil, 0, server.NotLeader()
	}
	taken := make(chan error, 1)
	go func() { taken <- r.Snapshot().Error() }() // ends when the snapshot is written, or with raft
	select {
	case err := <-taken:
		if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			return nil, 0, cmp.Or(server.Usable(), error(core.Errorf(core.Unavailable, "take snapshot: %w", err)))
		}
		return openNewest(store)
	case <-ctx.Done():
		return nil, 0, core.Errorf(core.Unavailable, "take snapshot: %w", ctx.Err())
	case <-server.Failure.Done:
		return nil, 0, server.Unavailable()
	case <-server.Ctx.Done():
		return nil, 0, server.Unavailable()
	}
}

// openNewest returns the snapshot just taken, or the one from which a member started that has applied nothing since.
func openNewest(store raft.SnapshotStore) (io.ReadCloser, int64, error) {
	stored, err := store.List()
	if err == nil && len(stored) == 0 {
		return nil, 0, core.Errorf(core.Unavailable, "this controller has no state yet")
	}
	var meta *raft.SnapshotMeta
	var snapshot io.ReadCloser
	if err == nil {
		meta, snapshot, err = store.Open(stored[0].ID)
	}
	if err != nil {
		return nil, 0, core.Errorf(core.Unavailable, "open the last snapshot: %w", err)
	}
	return snapshot, meta.Size, nil
}

// CheckContinuity verifies, before raft starts, that the log continues the newest snapshot.
func CheckContinuity(dir string, log logstore.Store, snapshots raft.SnapshotStore, logger hclog.Logger) error {
	id, errID := log.Identity()
	first, errFirst := log.FirstIndex()
	last, errLast := log.LastIndex()
	list, errList := snapshots.List()
	if err := errors.Join(errID, errFirst, errLast, errList); err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	var newest raft.SnapshotMeta
	if len(list) > 0 {
		newest = *list[0]
	}
	if first > newest.Index+1 || max(last, newest.Index) < id.SnapshotIndex {
		return fmt.Errorf("%s: %w: the snapshot with log entries up to %d is missing; put its files back, or move %s away "+
			"so that this controller rejoins the others with an empty store (docs/backup.md)",
			filepath.Join(dir, datadir.SnapshotsDir), datadir.ErrCorrupt, max(max(first, 1)-1, id.SnapshotIndex), dir)
	}
	// raft stores a leader's snapshot, restores it, and only then drops the log that it replaces. After a crash
	// in between, the next entry would not continue that log.
	var entry raft.Log
	conflicts := log.GetLog(newest.Index, &entry) == nil && entry.Term != newest.Term
	if last == 0 || (last >= newest.Index && !conflicts) {
		return nil
	}
	logger.Info("removing log entries that an installed snapshot replaces", "index", newest.Index)
	return log.DeleteRange(first, last)
}

// Record persists the index of a finished snapshot before raft drops the entries that it covers. Otherwise a store with
// an empty log would look new after losing the snapshot, and vote as if it had acknowledged nothing.
func Record(identity *local.Identity, index uint64) error {
	identity.Lock()
	defer identity.Unlock()
	id := identity.Get()
	if index <= id.SnapshotIndex {
		return nil
	}
	id.SnapshotIndex = index
	return identity.Save(id)
}
