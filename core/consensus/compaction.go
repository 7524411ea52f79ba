package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Compaction says when the log is replaced by a snapshot and what of it stays. A
// snapshot is taken when any of three is true: the log has grown by SnapshotThreshold
// entries and the last snapshot is SnapshotInterval old; it has grown by SnapshotSize
// bytes; or the state has changed since the last snapshot, and for ten times
// SnapshotInterval nothing but commit probes has been appended.
type Compaction struct {
	SnapshotThreshold uint64        // entries; default 8192
	SnapshotInterval  time.Duration // jittered up to twice, so that replicas take turns; default 30 s
	SnapshotSize      int64         // bytes, or those of the last snapshot if it is larger; default 64 MiB
	TrailingLogs      uint64        // entries kept for followers that lag, if they fit into SnapshotSize; default 10240
}

func (l Compaction) withDefaults() Compaction {
	setDefault(&l.SnapshotThreshold, 8192)
	setDefault(&l.SnapshotInterval, 30*time.Second)
	setDefault(&l.SnapshotSize, 64<<20)
	setDefault(&l.TrailingLogs, 10240)
	return l
}

const (
	idleIntervals   = 10 // without an entry, until a quiet log is compacted
	looksAnInterval = 30 // at the log's size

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

// compactor takes this member's snapshots. raft's own schedule knows entries only: a log
// of few large ones would grow to gigabytes, and a quiet one be replayed at every start.
type compactor struct {
	member *Member
	log    measuredLog // nil if the store cannot say how large entries are

	taken    time.Time              // when the last snapshot was begun, or the member started
	patience time.Duration          // how long ago that must be for the number of entries to matter
	paused   time.Time              // end of the pause after a slow snapshot
	grown    time.Time              // when changed last moved
	changed  uint64                 // the last entry that is not a probe
	base     raftstate.SnapshotMark // the newest snapshot
	last     uint64                 // the last entry that is counted in size
	size     int64                  // bytes of the log after base
	logged   string                 // the last thing that did not work
}

func newCompactor(m *Member) *compactor {
	log, _ := m.parts.log.(measuredLog)
	c := &compactor{member: m, log: log}
	c.rest(time.Now())
	c.grown = c.taken
	return c
}

// rest draws how long the number of entries does not matter.
func (c *compactor) rest(now time.Time) {
	interval := c.member.cfg.Log.SnapshotInterval
	c.taken, c.patience = now, interval+rand.N(interval)
}

// run looks at the log again and again until ctx is done.
func (c *compactor) run(ctx context.Context) {
	m := c.member
	every := max(m.cfg.Log.SnapshotInterval/looksAnInterval, m.cfg.inject.tick)
	for ctx.Err() == nil {
		retry.Sleep(ctx, every)
		r := m.server.Raft.Load()
		if r == nil || m.server.Failure.Failed() {
			continue
		}
		err := c.look(r)
		if err == nil {
			c.logged = ""
		} else if err.Error() != c.logged && ctx.Err() == nil && !m.server.Failure.Failed() {
			c.logged = err.Error()
			m.logger.Warn("log compaction failed, will retry", "error", err)
		}
	}
}

// look takes a snapshot if one is due.
func (c *compactor) look(r *raft.Raft) error {
	now := time.Now()
	if err := c.measure(r.LastIndex(), now); err != nil {
		return fmt.Errorf("measure log: %w", err)
	}
	why := c.due(now)
	if why == "" {
		return nil
	}
	c.rest(now)
	if err := c.trail(r); err != nil {
		return fmt.Errorf("choose the log entries to keep: %w", err)
	}
	c.member.logger.Info("compacting the log", "reason", why, "entries", c.last-c.base.Index, "bytes", c.size)
	err := r.Snapshot().Error()
	if took := time.Since(now); took >= slowSnapshot {
		c.paused = time.Now().Add(min(pauseFactor*took, idleIntervals*c.member.cfg.Log.SnapshotInterval))
	}
	return err
}

// tooLarge reports whether the size of the log calls for a snapshot now.
func (c *compactor) tooLarge(limit int64, now time.Time) bool {
	limit = max(limit, c.base.Bytes)
	return c.size >= limit && !now.Before(c.paused) || c.size/overdueFactor >= limit
}

// measure adds up what is new in the log.
func (c *compactor) measure(last uint64, now time.Time) error {
	if base := c.member.snapshots.Get(); base.Index != c.base.Index || last < c.last {
		c.base, c.last, c.size = base, base.Index, 0 // anew
	}
	if changed := c.member.progress.Changed.Load(); changed != c.changed {
		c.changed, c.grown = changed, now
	}
	if last <= c.last {
		return nil
	}
	if c.log == nil {
		c.last = last
		return nil
	}
	size, end, err := c.log.SizeFrom(c.last + 1)
	if err != nil {
		return err
	}
	c.size += size
	c.last = max(c.last, end)
	return nil
}

// due says why it is time for a snapshot, "" if it is not.
func (c *compactor) due(now time.Time) string {
	limits := c.member.cfg.Log
	switch {
	case c.member.progress.Delivered() <= c.base.Index: // nothing that a snapshot would add
		return ""
	case c.member.parts.keeper.IsTruncated():
		return "the newest snapshot is corrupt"
	case *c.member.server.Readiness.Load() == ReadyCatchingUp: // it would delay readiness, and be outdated at once
		return ""
	case c.tooLarge(limits.SnapshotSize, now):
		return "size"
	case c.last-c.base.Index >= limits.SnapshotThreshold && now.Sub(c.taken) >= c.patience && !now.Before(c.paused):
		return "entries"
	case c.changed > c.base.Index && now.Sub(c.grown) >= idleIntervals*limits.SnapshotInterval && now.Sub(c.taken) >= c.patience:
		return "idle"
	}
	return ""
}

// trail tells raft how many entries to keep: as many as are wanted for followers that
// lag, unless those are too large together.
func (c *compactor) trail(r *raft.Raft) error {
	if c.log == nil {
		return nil
	}
	limits := c.member.cfg.Log
	entries, err := c.log.TailCount(limits.TrailingLogs, limits.SnapshotSize)
	if factor := min(c.base.Bytes/trailStep, maxTrailFactor); err == nil && factor > 1 && c.followerLags(r, entries) {
		entries, err = c.log.TailCount(uint64(factor)*limits.TrailingLogs, factor*limits.SnapshotSize)
	}
	if err != nil {
		return err
	}
	config := r.ReloadableConfig()
	config.TrailingLogs = entries
	return r.ReloadConfig(config)
}

// followerLags reports whether this member leads, and another is silent or may lack more than that many entries.
func (c *compactor) followerLags(r *raft.Raft, entries uint64) bool {
	m := c.member
	return r.State() == raft.Leader && slices.ContainsFunc(m.committed.Get().Servers, func(s raft.Server) bool {
		id := string(s.ID)
		return id != m.ServerID() && (!m.contacts.IsAnswering(id) || m.contacts.Get(id).Match+entries < r.LastIndex())
	})
}

// measuredLog is a log store that knows how large its entries are.
type measuredLog interface {
	// SizeFrom returns the bytes of the entries from index to the end of the log, and
	// the index of the last one.
	SizeFrom(index uint64) (bytes int64, last uint64, err error)
	// TailCount returns how many of the newest entries, at most most, fit into limit bytes.
	TailCount(most uint64, limit int64) (uint64, error)
}
