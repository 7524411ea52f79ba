package consensus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// reads shares confirmations of leadership between callers of Barrier (Raft
// dissertation, 6.4): one round of heartbeats serves everybody who asked before it
// began.
type reads struct {
	member *Member

	mu      sync.Mutex
	next    *round // guarded by mu; gathers callers, nil if nobody asked
	running bool   // guarded by mu; a round is under way
}

// round is one confirmation of leadership.
type round struct {
	done   chan struct{} // closed when the fields below are set
	commit uint64        // everything committed before the round began
	err    error
}

func newReads(m *Member) *reads { return &reads{member: m} }

// Barrier returns when the state machine holds everything that was committed anywhere
// before the call: what is read from it then is linearizable. It needs leadership, which
// a quorum confirms, and no write to disk. Errors: NotLeader, Unavailable.
func (m *Member) Barrier(ctx context.Context) error {
	if err := m.server.Usable(); err != nil {
		return err
	}
	if m.server.RaftState() != raft.Leader {
		return m.server.NotLeader()
	}
	r := m.reads.join()
	if err := m.server.Wait(ctx, r.done); err != nil {
		return err
	}
	if r.err != nil {
		return r.err
	}
	return m.server.Wait(ctx, m.progress.Wait(r.commit))
}

// join returns the round that begins next.
func (r *reads) join() *round {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &round{done: make(chan struct{})}
	}
	joined := r.next
	if !r.running {
		r.running = true
		go r.run() // ends when nobody asks; at the latest with raft
	}
	return joined
}

// run serves rounds until nobody has asked for another.
func (r *reads) run() {
	for {
		r.mu.Lock()
		current := r.next
		r.next = nil
		r.running = current != nil
		r.mu.Unlock()
		if current == nil {
			return
		}
		current.commit, current.err = r.member.confirm()
		close(current.done)
	}
}

// confirm returns the commit index as of now if this member still leads.
//
// raft v1.8.0 takes the answer to a heartbeat for a confirmation although it was sent before anybody asked for one. Whoever
// gave it may follow another leader by now: a process that was stopped finds such answers when it goes on.
func (m *Member) confirm() (commit uint64, err error) {
	node := m.server.Raft.Load()
	if err := m.server.AwaitEstablished(m.server.Ctx, node); err != nil {
		return 0, err
	}
	commit = node.CommitIndex()
	for began := time.Now(); ; {
		if err := node.VerifyLeader().Error(); errors.Is(err, raft.ErrRaftShutdown) {
			return 0, m.server.Gone()
		} else if err != nil {
			return 0, m.server.NotLeader()
		}
		if voters := raftstate.Latest(node).Voters(); len(m.silent(voters, began)) < (len(voters)+1)/2 {
			return commit, nil
		}
	}
}
