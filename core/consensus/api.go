package consensus

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
)

// Propose replicates a command and returns its result. It blocks until a majority has the command on disk and this
// member has applied it, or until ctx is done. A command that the state machine refuses returns that error. After the
// error kinds NotLeader, Unavailable and Exhausted (too many proposals, or too large a command), it was not applied.
// After Unknown, it may have been: retry with the same idempotency key.
func (m *Member) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := m.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

// ProposeEach proposes independent commands, which are applied in order and with no others between them. A command that
// fails has its error as its result.
func (m *Member) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	return m.proposer.Propose(ctx, commands)
}

// Barrier makes the next read linearizable: it returns when the state machine holds everything that was committed
// before the call. A quorum confirms the leadership, and nothing is written to disk. Errors: NotLeader, Unavailable.
func (m *Member) Barrier(ctx context.Context) error { return m.reader.Barrier(ctx) }

// SyncedAt returns a time such that the state machine holds every write that was acknowledged before it, by any leader.
// It is zero until the member has caught up after its start, and stops advancing while the member is cut off.
func (m *Member) SyncedAt() time.Time { return m.reader.SyncedAt() }

// TransferLeadership transfers leadership to a voter, or to the most advanced one if ref is "". It returns when this
// member no longer leads. Conflict: this is the only voter, or the named one is unreachable or lags.
func (m *Member) TransferLeadership(ctx context.Context, ref string) error {
	return m.elections.Transfer(ctx, ref)
}

// CanMakeRoom reports whether MakeRoom would find a voter. It reads memory only.
func (m *Member) CanMakeRoom() bool { return m.elections.CanMakeRoom() }

// MakeRoom transfers leadership to a healthier voter; see Config.Short and Config.Condition. It returns Conflict if
// there is none.
func (m *Member) MakeRoom(ctx context.Context) error { return m.elections.MakeRoom(ctx) }

// PromoteServer makes a non-voter a voter without waiting for it to be stable. It must accept log entries and lack at
// most 250. ref is its ID, name or Raft address. Errors: NotFound, Conflict (refused), Unavailable (not done, retry),
// NotLeader, Unknown (outcome unknown).
func (m *Member) PromoteServer(ctx context.Context, ref string) error {
	return m.membership.Promote(ctx, ref)
}

// DemoteServer makes a server a non-voter until PromoteServer. A leader transfers leadership first.
func (m *Member) DemoteServer(ctx context.Context, ref string) error {
	return m.membership.Demote(ctx, ref)
}

// RemoveServer removes a server and notifies it; its store is kept. It refuses if the remaining voters would lack a
// quorum. A leader transfers leadership, and its successor removes it.
func (m *Member) RemoveServer(ctx context.Context, ref string) error {
	return m.membership.Remove(ctx, ref)
}

// AddServer adds the empty or removed server at a Raft address as a non-voter. The leader promotes it once it is caught
// up and stable. Errors: see PromoteServer.
func (m *Member) AddServer(ctx context.Context, address string) (Server, error) {
	s, err := m.membership.Add(ctx, address)
	if err != nil {
		return Server{}, err
	}
	return m.describeServer(m.server.Raft.Load(), s), nil
}

// Removed returns a channel that closes when this server learns of its removal, from its log or from another member. It
// stays closed if the server is added again.
func (m *Member) Removed() <-chan struct{} { return m.removal.Done }

// Death is a member's fatal error: its Kind, its Cause, and when the fault began (Since). The process must restart.
type Death = failstop.Death

// The kinds of Death. Package internal/failstop explains how each is detected.
const (
	DeathStateMachine        = failstop.DeathStateMachine        // it panicked, or refused an entry or a snapshot
	DeathLogStore            = failstop.DeathLogStore            // reading or writing the log failed
	DeathStableStore         = failstop.DeathStableStore         // reading or writing term and vote failed
	DeathSnapshotStore       = failstop.DeathSnapshotStore       // reading or writing a snapshot failed
	DeathStoreGone           = failstop.DeathStoreGone           // the store's file was removed or replaced
	DeathStalledStore        = failstop.DeathStalledStore        // a read or write does not return
	DeathStalledStateMachine = failstop.DeathStalledStateMachine // applying an entry does not return
	DeathStalledMainLoop     = failstop.DeathStalledMainLoop     // Raft's main loop hangs
	DeathStalledMonitor      = failstop.DeathStalledMonitor      // the monitor of those three hangs
	DeathStalledCommit       = failstop.DeathStalledCommit       // this leader commits nothing, by its own fault
	DeathRaftStopped         = failstop.DeathRaftStopped         // Raft shut down by itself
	DeathTransport           = failstop.DeathTransport           // the listener failed
	DeathStart               = failstop.DeathStart               // Raft could not start after the cluster had formed
	DeathDiverged            = failstop.DeathDiverged            // state divergence; the store is quarantined
)

// Died delivers the member's fatal error once, to the supervisor, and is then closed. Close is not a fatal error.
func (m *Member) Died() <-chan Death { return m.server.Failure.Died }

// Death returns the member's fatal error, if there is one.
func (m *Member) Death() (Death, bool) { return m.server.Failure.Death() }

// The most important operations that Config.Timed reports.
const (
	OperationAppend   = failstop.OperationAppend // including its fsync
	OperationApply    = failstop.OperationApply
	OperationSnapshot = failstop.OperationSnapshot
)
