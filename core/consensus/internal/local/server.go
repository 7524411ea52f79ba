// Package local describes the local Raft server to the other packages and to its peers. Server answers whether it
// runs, serves and leads; Identity is its stored identity; Client sends its handshakes.
//
// The package starts no background work and calls none of the packages that use it.
package local

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Server is the life cycle of the local Raft server.
type Server struct {
	ID       string // name#incarnation
	Identity *Identity
	Failure  *failstop.Latch

	Raft      atomic.Pointer[raft.Raft] // nil until the store belongs to a cluster
	Stopping  atomic.Bool
	Fence     atomic.Pointer[error]   // set after a split brain
	Readiness atomic.Pointer[Verdict] // the monitor's last one
	WaitsFor  atomic.Pointer[string]  // why the server has no cluster yet, or ""

	Installing atomic.Bool // a snapshot is arriving from the leader, so no entry is applied

	Ctx   context.Context // done when the member closes
	Tasks sync.WaitGroup  // the goroutines that Close waits for

	progress *raftstate.Progress
}

// Verdict is a readiness state. ReadyOK is a lease: it becomes ReadyStalled unless the monitor renews it.
type Verdict struct {
	State   string
	Expires time.Time // zero: never
}

// NewServer returns a server on which Raft does not run yet.
func NewServer(ctx context.Context, id *Identity, failure *failstop.Latch, progress *raftstate.Progress) *Server {
	s := &Server{ID: id.Get().ServerID(), Identity: id, Failure: failure, Ctx: ctx, progress: progress}
	s.Readiness.Store(&Verdict{State: ReadyJoining})
	s.WaitsFor.Store(new(""))
	return s
}

// ClusterID returns the ID of the store's cluster, or "" if it has none yet.
func (s *Server) ClusterID() string { return s.Identity.Get().Cluster }

// The readiness states, as package consensus documents them. Handshakes carry them.
const (
	ReadyOK         = "ok"
	ReadyDead       = "dead"
	ReadyStopping   = "stopping"
	ReadyJoining    = "joining"
	ReadyRemoved    = "removed"
	ReadyRestoring  = "restoring"
	ReadyStalled    = "stalled"
	ReadyNoLeader   = "no-leader"
	ReadyCatchingUp = "catching-up"
	ReadySplitBrain = "split-brain"
	ReadyUpgrading  = "upgrading"
)

// Ready returns the readiness state, and whether it is ReadyOK. It never blocks.
func (s *Server) Ready() (state string, ok bool) {
	switch {
	case s.Failure.Failed():
		state = ReadyDead
	case s.Stopping.Load():
		state = ReadyStopping
	case s.Fenced() != nil:
		state = ReadySplitBrain
	default:
		verdict := s.Readiness.Load()
		state = verdict.State
		if state == ReadyOK && !verdict.Expires.IsZero() && time.Now().After(verdict.Expires) {
			state = ReadyStalled
		}
	}
	return state, state == ReadyOK
}

// Fenced returns why the server has left service after a split brain, or nil.
func (s *Server) Fenced() error {
	if err := s.Fence.Load(); err != nil {
		return *err
	}
	return nil
}

// Usable returns an error if the server has failed, is stopping or is fenced.
func (s *Server) Usable() error {
	if death, dead := s.Failure.Death(); dead {
		return core.Errorf(core.Unavailable, "this controller's Raft core has failed (%s): %w", death.Kind, death.Cause)
	}
	if s.Stopping.Load() {
		return core.Errorf(core.Unavailable, "this controller is stopping")
	}
	return s.Fenced()
}

// Unavailable is Usable for a caller that knows that the server has ended. It never returns nil.
func (s *Server) Unavailable() error {
	if err := s.Usable(); err != nil {
		return err
	}
	return core.Errorf(core.Unavailable, "this controller is stopping")
}

// NotLeader returns the error for a request that needs the leader.
func (s *Server) NotLeader() error {
	r := s.Raft.Load()
	if r == nil {
		return core.Errorf(core.Unavailable, "this controller has not joined a cluster yet: %s", *s.WaitsFor.Load())
	}
	address, id := r.LeaderWithID()
	if id == "" || string(id) == s.ID {
		return core.Errorf(core.NotLeader, "this controller is not the leader, and no leader is known yet")
	}
	return core.Errorf(core.NotLeader, "this controller is not the leader: the leader is %s at %s", identity.NameOf(string(id)), address)
}

// CheckLeader returns an error unless the server is usable and Raft's leader. It need not be established.
func (s *Server) CheckLeader() error {
	if err := s.Usable(); err != nil {
		return err
	}
	if r := s.Raft.Load(); r == nil || r.State() != raft.Leader {
		return s.NotLeader()
	}
	return nil
}

// Leads reports whether this server is an established leader, which has applied all entries of earlier terms.
func (s *Server) Leads(r *raft.Raft) bool {
	return r.State() == raft.Leader && s.progress.Established(r.CurrentTerm(), r.CommitIndex())
}

// Leading returns raft if this member is an established leader.
func (s *Server) Leading() (*raft.Raft, error) {
	if err := s.Usable(); err != nil {
		return nil, err
	}
	r := s.Raft.Load()
	if r == nil || !s.Leads(r) {
		return nil, s.NotLeader()
	}
	return r, nil
}

// ShortPoll is the polling interval for conditions that usually hold within a round trip.
const ShortPoll = 2 * time.Millisecond

// AwaitEstablished waits until this leader is established. Before that, its clock and commit index may be behind.
func (s *Server) AwaitEstablished(ctx context.Context, r *raft.Raft) error {
	for {
		if s.Failure.Failed() || s.Ctx.Err() != nil {
			return s.Unavailable()
		}
		if r.State() != raft.Leader {
			return s.NotLeader()
		}
		if s.Leads(r) {
			return nil
		}
		if ctx.Err() != nil {
			return core.Errorf(core.Unavailable, "command was not replicated: %w", ctx.Err())
		}
		retry.Sleep(ctx, ShortPoll)
	}
}

// Wait waits for done, and returns an error if ctx or the server ends first.
func (s *Server) Wait(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return core.Errorf(core.Unavailable, "confirm leadership: %w", ctx.Err())
	case <-s.Failure.Done:
		return s.Unavailable()
	case <-s.Ctx.Done():
		return s.Unavailable()
	}
}
