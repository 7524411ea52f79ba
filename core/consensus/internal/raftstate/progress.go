package raftstate

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Progress tracks the applied index. raft's AppliedIndex also counts queued entries, so it advances while the machine
// hangs. The machine's own index can trail the commit index forever, because raft skips no-ops and barriers.
type Progress struct {
	Changed atomic.Uint64 // the last applied entry that is not a mere checkpoint or probe

	mu        sync.Mutex
	delivered uint64            // guarded by mu; the last entry the machine has applied
	skipped   map[uint64]uint64 // guarded by mu; index -> term of the no-ops and barriers above delivered
	noopTerm  uint64            // guarded by mu; the term of the last no-op stored
	noopIndex uint64            // guarded by mu
	waiters   []waiter          // guarded by mu
	leader    uint64            // guarded by mu; the highest commit index heard from a leader
}

type waiter struct {
	index uint64
	done  chan struct{}
}

// NewProgress returns the progress of an empty state machine.
func NewProgress() *Progress { return &Progress{skipped: make(map[uint64]uint64)} }

// Stored records an entry that was written to the log, or read from it.
func (p *Progress) Stored(entry *raft.Log) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch entry.Type {
	case raft.LogCommand, raft.LogConfiguration:
		delete(p.skipped, entry.Index)
	default:
		if entry.Index > p.delivered {
			p.skipped[entry.Index] = entry.Term
		}
		if entry.Type == raft.LogNoop && entry.Term >= p.noopTerm {
			p.noopTerm, p.noopIndex = entry.Term, entry.Index
		}
	}
}

// Removed records that entries were deleted from the log.
func (p *Progress) Removed(lowest, highest uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.skipped, func(index, _ uint64) bool { return index >= lowest && index <= highest })
}

// Deliver records that the machine has applied everything up to index.
func (p *Progress) Deliver(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delivered = index
	maps.DeleteFunc(p.skipped, func(skipped, _ uint64) bool { return skipped <= index })
	waiting := p.waiters[:0]
	for _, w := range p.waiters {
		if w.index <= index {
			close(w.done)
		} else {
			waiting = append(waiting, w)
		}
	}
	clear(p.waiters[len(waiting):])
	p.waiters = waiting
}

// Applied returns the applied index, including skipped entries up to commit.
func (p *Progress) Applied(commit uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.target(commit) <= p.delivered {
		return max(commit, p.delivered)
	}
	return p.delivered
}

// Delivered returns the applied index without skipped entries.
func (p *Progress) Delivered() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.delivered
}

// target returns the last index up to commit that is not skipped. The caller holds mu.
func (p *Progress) target(commit uint64) uint64 {
	for {
		if _, skipped := p.skipped[commit]; !skipped {
			return commit
		}
		commit--
	}
}

// Wait returns a channel that closes when everything up to commit is applied. Until then it cannot be released.
func (p *Progress) Wait(commit uint64) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	done := make(chan struct{})
	target := p.target(commit)
	if target <= p.delivered {
		close(done)
		return done
	}
	p.waiters = append(p.waiters, waiter{index: target, done: done})
	return done
}

// Established reports whether the leader of term has committed and applied its no-op, and with it every earlier entry
// (Raft dissertation, 6.4).
func (p *Progress) Established(term, commit uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isConfirmed(term, commit) && p.target(p.noopIndex) <= p.delivered
}

// Replaying reports whether that no-op is committed but not yet applied.
func (p *Progress) Replaying(term, commit uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isConfirmed(term, commit) && p.target(p.noopIndex) > p.delivered
}

// isConfirmed reports whether the no-op of term is committed. The caller holds mu.
func (p *Progress) isConfirmed(term, commit uint64) bool {
	return p.noopTerm == term && p.noopIndex <= commit
}

// ObserveCommit records a leader's commit index. A follower's own goes only as far as its log.
func (p *Progress) ObserveCommit(commit uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader = max(p.leader, commit)
}

// LeaderCommit returns the highest commit index heard from a leader, 0 for none.
func (p *Progress) LeaderCommit() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leader
}

// PreviousTermEnd returns when an earlier leader last appended a command or probe, or zero if that entry is compacted.
func (p *Progress) PreviousTermEnd(log raft.LogStore) time.Time {
	p.mu.Lock()
	index := p.noopIndex // the first entry of the current term
	p.mu.Unlock()
	for ; index > 1; index-- {
		var entry raft.Log
		if err := log.GetLog(index-1, &entry); err != nil {
			break
		}
		if entry.Type == raft.LogCommand {
			return entry.AppendedAt
		}
	}
	return time.Time{}
}

// NewestSnapshot tracks the newest snapshot on disk.
type NewestSnapshot struct {
	mu   sync.Mutex
	mark SnapshotMark // guarded by mu
}

// SnapshotMark is the last index and the size of a snapshot.
type SnapshotMark struct {
	Index uint64
	Bytes int64
}

// Get returns the newest snapshot, or the zero value.
func (n *NewestSnapshot) Get() SnapshotMark {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mark
}

// Record is called for every snapshot that is finished or opened.
func (n *NewestSnapshot) Record(mark SnapshotMark) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if mark.Index >= n.mark.Index {
		n.mark = mark
	}
}
