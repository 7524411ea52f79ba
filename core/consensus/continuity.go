package consensus

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
)

// checkContinuity makes sure, before raft starts, that the log continues the newest snapshot.
func checkContinuity(cfg Config, p *parts) error {
	id, errID := p.identity.Identity()
	first, errFirst := p.log.FirstIndex()
	last, errLast := p.log.LastIndex()
	list, errList := p.snapshots.List()
	if err := errors.Join(errID, errFirst, errLast, errList); err != nil {
		return fmt.Errorf("open %s: %w", cfg.DataDir, err)
	}
	var newest raft.SnapshotMeta
	if len(list) > 0 {
		newest = *list[0]
	}
	if first > newest.Index+1 || max(last, newest.Index) < id.SnapshotIndex {
		return fmt.Errorf("%s: %w: the snapshot with log entries up to %d is missing; put its files back, or move %s away "+
			"so that this controller rejoins the others with an empty store (docs/recovery.md)",
			filepath.Join(cfg.DataDir, datadir.SnapshotsDir), ErrCorrupt, max(max(first, 1)-1, id.SnapshotIndex), cfg.DataDir)
	}
	// raft stores a leader's snapshot, restores it, and only then drops the log that it replaces. After a crash
	// in between, the next entry would not continue that log.
	var entry raft.Log
	conflicts := p.log.GetLog(newest.Index, &entry) == nil && entry.Term != newest.Term
	if last == 0 || (last >= newest.Index && !conflicts) {
		return nil
	}
	cfg.Logger.Info("removing log entries that an installed snapshot replaces", "index", newest.Index)
	return p.log.DeleteRange(first, last)
}

// recordSnapshot notes a finished snapshot in the store, before raft drops the entries that it covers. Otherwise
// a store with an empty log would look new after losing the snapshot, and vote as if it had acknowledged nothing.
func (m *Member) recordSnapshot(index uint64) error {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id := m.server.Identity.Get()
	if index <= id.SnapshotIndex {
		return nil
	}
	id.SnapshotIndex = index
	return m.server.Identity.Save(id)
}
