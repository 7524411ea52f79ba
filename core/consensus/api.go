package consensus

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Propose replicates a command and returns what the state machine made of it, which is
// the error if the result is one. It blocks until a majority has the command on disk
// and it is applied here, or ctx is done. Errors by kind: NotLeader and Unavailable,
// not done; Exhausted, not done, too many wait or the command is too large; Unknown,
// maybe done: propose it again with the same request key. A command's own refusal has
// the kind that the state machine gave it.
func (m *Member) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := m.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

// ProposeEach is Propose for commands that do not depend on each other and wait together: they
// are applied in their order, with nothing between them. An error that Propose would have
// returned for one of them stands in the place of its result.
func (m *Member) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	return m.proposer.Propose(ctx, commands)
}

// Barrier returns when the state machine holds everything that was committed anywhere
// before the call: what is read from it then is linearizable. It needs leadership, which
// a quorum confirms, and no write to disk. Errors: NotLeader, Unavailable.
func (m *Member) Barrier(ctx context.Context) error {
	return m.reader.Barrier(ctx)
}

// SyncedAt returns a time such that the state machine holds every write that was acknowledged before it, by any leader.
// It is zero until the member has caught up after its start, and stops advancing while the member is cut off.
func (m *Member) SyncedAt() time.Time {
	return m.reader.SyncedAt()
}

// TransferLeadership hands leadership to a voter, "" for the most advanced one, and
// returns when this member no longer leads. Conflict also: this member is the only voter.
// It refuses a named voter that is known to be unreachable.
func (m *Member) TransferLeadership(ctx context.Context, ref string) error {
	return m.elections.Transfer(ctx, ref)
}

// CanMakeRoom reports whether this leader knows of a voter to which MakeRoom would hand over. It reads memory only.
func (m *Member) CanMakeRoom() bool {
	return m.elections.CanMakeRoom()
}

// MakeRoom hands leadership to a voter whose storage is in better order: see Config.Short and Config.HistoryFails.
// Conflict: there is none.
func (m *Member) MakeRoom(ctx context.Context) error {
	return m.elections.MakeRoom(ctx)
}

// This file is what an operator may ask of the leader about the cluster's servers. A
// server is referred to by its ID, its name or its Raft address. Refusals have these
// kinds: NotFound, there is no such server; Conflict, refused and why; Unavailable, not
// done, try again; NotLeader; Unknown, maybe done.

// PromoteServer gives a server a vote, at once: only automatic promotion waits for it to
// be stable. It must accept log entries and lack at most 250.
func (m *Member) PromoteServer(ctx context.Context, ref string) error {
	return m.membership.Promote(ctx, ref)
}

// DemoteServer takes a server's vote. It stays a member, holds what the others hold, and
// is not promoted again until PromoteServer. A leader hands leadership over first.
func (m *Member) DemoteServer(ctx context.Context, ref string) error {
	return m.membership.Demote(ctx, ref)
}

// RemoveServer takes a server out of the cluster and tells it. Its store keeps what it
// holds. A voter is refused whose loss would leave too few that answer. A leader that is
// to remove itself hands leadership over and lets its successor do it.
func (m *Member) RemoveServer(ctx context.Context, ref string) error {
	return m.membership.Remove(ctx, ref)
}

// AddServer takes the replica in that waits at a Raft address: one with an empty store,
// or one that was removed from this cluster. It returns when the server is a non-voter;
// the leader gives it a vote once it is caught up and stable. Errors: see PromoteServer.
func (m *Member) AddServer(ctx context.Context, address string) (Server, error) {
	s, err := m.membership.Add(ctx, address)
	if err != nil {
		return Server{}, err
	}
	return m.portray(m.server.Raft.Load(), s), nil
}

// Removed returns a channel that closes when this server has learnt that it is no longer
// a member: its own log says so in a committed entry, or another member does of which
// the configuration is newer. A server that is added again later works, but the channel
// stays closed.
func (m *Member) Removed() <-chan struct{} {
	return m.removal.Done
}
