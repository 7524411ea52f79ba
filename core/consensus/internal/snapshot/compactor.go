// Package snapshot decides when a snapshot replaces the log and how many entries remain, takes snapshots for backups,
// and checks at startup that the log continues the newest one. Package snapfile has the format and the files.
package snapshot

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	idleIntervals     = 10 // without an entry, until a quiet log is compacted
	checksPerInterval = 30 // of the log's size

	// The log holds whole environments, which the state shares, so it can outgrow SnapshotSize in less time than a
	// snapshot of a long queue takes. After a slow snapshot the next one waits, which keeps snapshots to a twentieth of a
	// CPU unless the log grows very fast.
	slowSnapshot  = time.Second
	pauseFactor   = 20 // the pause, in durations of that snapshot; at most idleIntervals times SnapshotInterval
	overdueFactor = 16 // growth that ends the pause, in multiples of the size limit

	// A follower with a long queue restarts slowly. If the log has moved on by then, it restores a second snapshot, and
	// holds two states meanwhile. So the leader keeps a longer log for it, in proportion to the snapshot.
	trailStep      = 4 << 20 // bytes of the snapshot for each multiple of the limits
	maxTrailFactor = 8
)

// Limits is consensus.Compaction, which documents the fields.
type Limits struct {
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	SnapshotSize      int64
	TrailingLogs      uint64
}

// Compactor schedules snapshots. raft's own schedule counts only entries: a log of few large ones would grow to
// gigabytes, and a quiet one would be replayed at every start.
type Compactor struct {
	Server    *local.Server
	Progress  *raftstate.Progress
	Committed *raftstate.Committed
	Contacts  *raftstate.Contacts
	Newest    *raftstate.NewestSnapshot
	Log       raft.LogStore
	Logger    hclog.Logger
	Limits    Limits
	Tick      time.Duration // the least time between two checks
	IsCorrupt func() bool   // the newest snapshot's file is damaged

	taken   time.Time              // when the last snapshot was begun, or the member started
	minAge  time.Duration          // how old taken must be before the number of entries counts
	paused  time.Time              // end of the pause after a slow snapshot
	grown   time.Time              // when changed last moved
	changed uint64                 // the last entry that is not a probe
	base    raftstate.SnapshotMark // the newest snapshot
	last    uint64                 // the last entry that is counted in size
	size    int64                  // bytes of the log after base
	logged  string                 // the last error
}

// resetAge restarts the jittered snapshot interval.
func (c *Compactor) resetAge(now time.Time) {
	interval := c.Limits.SnapshotInterval
	c.taken, c.minAge = now, interval+rand.N(interval)
}

// Run compacts the log until ctx is done.
func (c *Compactor) Run(ctx context.Context) {
	c.resetAge(time.Now())
	c.grown = c.taken
	every := max(c.Limits.SnapshotInterval/checksPerInterval, c.Tick)
	for ctx.Err() == nil {
		retry.Tick(ctx, every)
		r := c.Server.Raft.Load()
		if r == nil || c.Server.Failure.Failed() {
			continue
		}
		err := c.check(r)
		if err == nil {
			c.logged = ""
		} else if err.Error() != c.logged && ctx.Err() == nil && !c.Server.Failure.Failed() {
			c.logged = err.Error()
			c.Logger.Warn("log compaction failed, will retry", "error", err)
		}
	}
}

// check takes a snapshot if one is due.
func (c *Compactor) check(r *raft.Raft) error {
	now := time.Now()
	if err := c.measure(r.LastIndex(), now); err != nil {
		return fmt.Errorf("measure log: %w", err)
	}
	reason := c.due(now)
	if reason == "" {
		return nil
	}
	c.resetAge(now)
	if err := c.setTrailingLogs(r); err != nil {
		return fmt.Errorf("choose the log entries to keep: %w", err)
	}
	c.Logger.Info("compacting the log", "reason", reason, "entries", c.last-c.base.Index, "bytes", c.size)
	err := r.Snapshot().Error()
	if took := time.Since(now); took >= slowSnapshot {
		c.paused = time.Now().Add(min(pauseFactor*took, idleIntervals*c.Limits.SnapshotInterval))
	}
	return err
}

// tooLarge reports whether the size of the log calls for a snapshot now.
func (c *Compactor) tooLarge(limit int64, now time.Time) bool {
	limit = max(limit, c.base.Bytes)
	return c.size >= limit && !now.Before(c.paused) || c.size/overdueFactor >= limit
}

// measure adds the size of the new entries.
func (c *Compactor) measure(last uint64, now time.Time) error {
	if base := c.Newest.Get(); base.Index != c.base.Index || last < c.last {
		c.base, c.last, c.size = base, base.Index, 0
	}
	if changed := c.Progress.Changed.Load(); changed != c.changed {
		c.changed, c.grown = changed, now
	}
	if last <= c.last {
		return nil
	}
	log, measured := c.Log.(measuredLog)
	if !measured {
		c.last = last
		return nil
	}
	size, end, err := log.SizeFrom(c.last + 1)
	if err != nil {
		return err
	}
	c.size += size
	c.last = max(c.last, end)
	return nil
}

// due returns the reason to take a snapshot, or "".
func (c *Compactor) due(now time.Time) string {
	limits := c.Limits
	switch {
	case c.Progress.Delivered() <= c.base.Index: // nothing that a snapshot would add
		return ""
	case c.IsCorrupt():
		return "the newest snapshot is corrupt"
	case c.Server.Readiness.Load().State == local.ReadyCatchingUp: // it would delay readiness, and be outdated at once
		return ""
	case c.tooLarge(limits.SnapshotSize, now):
		return "size"
	case c.last-c.base.Index >= limits.SnapshotThreshold && now.Sub(c.taken) >= c.minAge && !now.Before(c.paused):
		return "entries"
	case c.changed > c.base.Index && now.Sub(c.grown) >= idleIntervals*limits.SnapshotInterval && now.Sub(c.taken) >= c.minAge:
		return "idle"
	}
	return ""
}

// setTrailingLogs sets how many entries raft keeps for lagging followers, within the size limit.
func (c *Compactor) setTrailingLogs(r *raft.Raft) error {
	log, measured := c.Log.(measuredLog)
	if !measured {
		return nil
	}
	limits := c.Limits
	entries, err := log.TailCount(limits.TrailingLogs, limits.SnapshotSize)
	if factor := min(c.base.Bytes/trailStep, maxTrailFactor); err == nil && factor > 1 && c.followerLags(r, entries) {
		entries, err = log.TailCount(uint64(factor)*limits.TrailingLogs, factor*limits.SnapshotSize)
	}
	if err != nil {
		return err
	}
	config := r.ReloadableConfig()
	config.TrailingLogs = entries
	return r.ReloadConfig(config)
}

// followerLags reports whether this member leads, and another is silent or may lack more than that many entries.
func (c *Compactor) followerLags(r *raft.Raft, entries uint64) bool {
	return r.State() == raft.Leader && slices.ContainsFunc(c.Committed.Get().Servers, func(s raft.Server) bool {
		id := string(s.ID)
		return id != c.Server.ID && (!c.Contacts.IsAnswering(id) || c.Contacts.Get(id).Match+entries < r.LastIndex())
	})
}

// measuredLog is a log store that reports the sizes of its entries.
type measuredLog interface {
	// SizeFrom returns the bytes from index to the end of the log, and the last index.
	SizeFrom(index uint64) (bytes int64, last uint64, err error)
	// TailCount returns how many of the newest entries, at most most, fit into limit bytes.
	TailCount(most uint64, limit int64) (uint64, error)
}
