package proposal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// Reader implements ReadIndex (Raft dissertation, 6.4). One round of heartbeats serves all calls that preceded it.
type Reader struct {
	Server    *local.Server
	Progress  *raftstate.Progress
	Committed *raftstate.Committed
	Contacts  *raftstate.Contacts
	Freshness *raftstate.Freshness

	mu      sync.Mutex
	next    *round // guarded by mu; nil if no caller waits
	running bool   // guarded by mu; a round is under way
}

// round is one confirmation of leadership.
type round struct {
	done   chan struct{} // closed when the fields below are set
	commit uint64        // everything committed before the round began
	err    error
}

// Barrier returns when the state machine holds everything that was committed before the call.
func (r *Reader) Barrier(ctx context.Context) error {
	if err := r.Server.CheckLeader(); err != nil {
		return err
	}
	round := r.join()
	if err := r.Server.Wait(ctx, round.done); err != nil {
		return err
	}
	if round.err != nil {
		return round.err
	}
	return r.Server.Wait(ctx, r.Progress.Wait(round.commit))
}

// join returns the round that begins next.
func (r *Reader) join() *round {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &round{done: make(chan struct{})}
	}
	joined := r.next
	if !r.running {
		r.running = true
		go r.run() // ends when no caller waits, or with raft
	}
	return joined
}

// run performs rounds until no caller waits.
func (r *Reader) run() {
	for {
		r.mu.Lock()
		current := r.next
		r.next = nil
		r.running = current != nil
		r.mu.Unlock()
		if current == nil {
			return
		}
		current.commit, current.err = r.confirm()
		close(current.done)
	}
}

// confirm returns the current commit index if this member still leads. raft v1.8.0 also counts replies to heartbeats
// that were sent before the call, whose senders may follow another leader by now, so it checks the send times itself.
func (r *Reader) confirm() (commit uint64, err error) {
	node := r.Server.Raft.Load()
	if err := r.Server.AwaitEstablished(r.Server.Ctx, node); err != nil {
		return 0, err
	}
	commit = node.CommitIndex()
	began := time.Now()
	r.Contacts.Heartbeats.Hurry(true)
	defer r.Contacts.Heartbeats.Hurry(false)
	for {
		if err := node.VerifyLeader().Error(); errors.Is(err, raft.ErrRaftShutdown) {
			return 0, r.Server.Unavailable()
		} else if err != nil {
			return 0, r.Server.NotLeader()
		}
		if voters := raftstate.Latest(node).Voters(); r.silent(voters, began) < (len(voters)+1)/2 {
			return commit, nil
		}
	}
}

// silent counts the voters that have answered no request sent since a time.
func (r *Reader) silent(voters []string, since time.Time) (count int) {
	for _, id := range voters {
		if id != r.Server.ID && r.Contacts.Get(id).Asked.Before(since) {
			count++
		}
	}
	return count
}

// SyncedAt returns a time such that the state machine holds every write that was acknowledged before it.
func (r *Reader) SyncedAt() time.Time {
	node := r.Server.Raft.Load()
	if node == nil {
		return time.Time{}
	}
	return r.Freshness.Advance(r.Progress.Applied(node.CommitIndex()), r.ledQuorumAt(node))
}

// ledQuorumAt returns when a quorum last confirmed this member as its leader, or zero if it does not lead. A leader
// applies each write before it acknowledges it.
func (r *Reader) ledQuorumAt(node *raft.Raft) time.Time {
	if !r.Server.Leads(node) {
		return time.Time{}
	}
	var confirmed []time.Time
	for _, id := range r.Committed.Get().Voters() {
		if id == r.Server.ID {
			confirmed = append(confirmed, time.Now())
		} else {
			confirmed = append(confirmed, r.Contacts.Get(id).Asked)
		}
	}
	if len(confirmed) == 0 {
		return time.Time{}
	}
	slices.SortFunc(confirmed, time.Time.Compare)
	return confirmed[(len(confirmed)-1)/2]
}
