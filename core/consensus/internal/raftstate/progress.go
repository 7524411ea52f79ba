package raftstate

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Progress knows how far the state machine is. Raft's own AppliedIndex counts entries
// that were queued for the machine, which is no answer when the machine hangs; and the
// machine is never shown no-ops and barriers, so its own last index can trail a commit
// index for ever. progress keeps both: what was delivered, and which indexes never are.
type Progress struct {
	Changed atomic.Uint64 // the last applied entry that is not a mere checkpoint or probe

	mu        sync.Mutex
	delivered uint64            // guarded by mu; the last entry the machine has applied
	silent    map[uint64]uint64 // guarded by mu; index -> term of stored entries above delivered that are not delivered
	noopTerm  uint64            // guarded by mu; the term of the last no-op stored
	noopIndex uint64            // guarded by mu
	waiters   []waiter          // guarded by mu
	leader    uint64            // guarded by mu; the highest commit index heard from a leader
}

type waiter struct {
	index uint64
	done  chan struct{}
}

func NewProgress() *Progress { return &Progress{silent: make(map[uint64]uint64)} }

// Stored notes an entry that was written to the log, or read back from it.
func (p *Progress) Stored(entry *raft.Log) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch entry.Type {
	case raft.LogCommand, raft.LogConfiguration:
		delete(p.silent, entry.Index)
	default:
		if entry.Index > p.delivered {
			p.silent[entry.Index] = entry.Term
		}
		if entry.Type == raft.LogNoop && entry.Term >= p.noopTerm {
			p.noopTerm, p.noopIndex = entry.Term, entry.Index
		}
	}
}

// Removed notes that entries left the log.
func (p *Progress) Removed(lowest, highest uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for index := range p.silent {
		if index >= lowest && index <= highest {
			delete(p.silent, index)
		}
	}
}

// Deliver notes that the machine holds everything up to index.
func (p *Progress) Deliver(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delivered = index
	if len(p.silent) > 0 {
		for silent := range p.silent {
			if silent <= index {
				delete(p.silent, silent)
			}
		}
	}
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

// Applied returns the last index the machine has applied, counting those it is never
// shown, up to commit.
func (p *Progress) Applied(commit uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.target(commit) <= p.delivered {
		return max(commit, p.delivered)
	}
	return p.delivered
}

// Delivered returns the last index that the machine has been shown and has applied.
func (p *Progress) Delivered() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.delivered
}

// target is the last index at or below commit that the machine is shown. mu is held.
func (p *Progress) target(commit uint64) uint64 {
	for {
		if _, silent := p.silent[commit]; !silent {
			return commit
		}
		commit--
	}
}

// Wait returns a channel that closes when the machine has applied everything up to
// commit. A waiter that gives up is kept until then: the bound is the caller's.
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

// Established reports whether the leader of term has committed an entry of its own, and
// with it everything its predecessors did (Raft dissertation, 6.4), and the machine has
// applied all of that.
func (p *Progress) Established(term, commit uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isConfirmed(term, commit) && p.target(p.noopIndex) <= p.delivered
}

// Replaying reports whether the leader of term has committed an entry of its own, and the
// machine has not come as far.
func (p *Progress) Replaying(term, commit uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isConfirmed(term, commit) && p.target(p.noopIndex) > p.delivered
}

// isConfirmed reports whether an entry of term's own leader is committed. mu is held.
func (p *Progress) isConfirmed(term, commit uint64) bool {
	return p.noopTerm == term && p.noopIndex <= commit
}

// ObserveCommit notes the commit index in a leader's message: a follower that lags learns its
// own commit index only as far as its log goes.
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

// PreviousTermEnd returns when an earlier leader last appended a command or probe, by that leader's clock: the
// start of the outage that the current term ended. It reads the log, and returns zero once that entry is compacted.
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

// NewestSnapshot knows which snapshot is the newest on disk.
type NewestSnapshot struct {
	mu   sync.Mutex
	mark SnapshotMark // guarded by mu
}

// SnapshotMark is where a snapshot stands in the log, and its size.
type SnapshotMark struct {
	Index uint64
	Bytes int64
}

func (n *NewestSnapshot) Get() SnapshotMark {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mark
}

// Record is told of every snapshot that was finished or opened.
func (n *NewestSnapshot) Record(mark SnapshotMark) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if mark.Index >= n.mark.Index {
		n.mark = mark
	}
}
