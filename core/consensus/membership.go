package consensus

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
)

// This file is what an operator may ask of the leader about the cluster's servers. A
// server is referred to by its ID, its name or its Raft address. Refusals have these
// kinds: NotFound, there is no such server; Conflict, refused and why; Unavailable, not
// done, try again; NotLeader; Unknown, maybe done.

// PromoteServer gives a server a vote, at once: only automatic promotion waits for it to
// be stable. It must accept log entries and lack at most 250.
func (m *Member) PromoteServer(ctx context.Context, ref string) error {
	return m.reconfigure(ctx, ref, func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		switch {
		case s.Suffrage == raft.Voter:
			return nil, core.Errorf(core.Conflict, "%s is already a voter", identity.NameOf(string(s.ID)))
		case !m.contacts.IsAnswering(string(s.ID)):
			return nil, core.Errorf(core.Conflict, "%s at %s is unreachable: promoting it would weaken the quorum",
				identity.NameOf(string(s.ID)), raftstate.AddressOf(s))
		}
		if lag := m.contacts.Lag(r, string(s.ID)); lag > raftstate.MaxLag {
			return nil, core.Errorf(core.Conflict, "%s is not caught up: it is %d log entries behind, the limit is %d",
				identity.NameOf(string(s.ID)), lag, raftstate.MaxLag)
		}
		if problem := m.verifyReplicas(ctx, []raft.Server{s}, 1); problem != "" {
			return nil, core.Errorf(core.Conflict, "%s: promoting it would weaken the quorum", problem)
		}
		return r.AddVoter(s.ID, raftstate.Plain(s.Address), now.Index, m.cfg.Timing.Enqueue), nil
	})
}

// DemoteServer takes a server's vote. It stays a member, holds what the others hold, and
// is not promoted again until PromoteServer. A leader hands leadership over first.
func (m *Member) DemoteServer(ctx context.Context, ref string) error {
	s, err := m.leave(ctx, ref, errandDemote)
	if err != nil || s.ID == "" {
		return err
	}
	// The mark comes first: were the leader lost between the two, a voter with a mark is
	// a voter, but a demoted server without one would be promoted again.
	mark := func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if s.Suffrage != raft.Voter && raftstate.IsOnStandby(s) {
			return nil, core.Errorf(core.Conflict, "%s is already a non-voter", identity.NameOf(string(s.ID)))
		}
		if s.Suffrage != raft.Voter {
			return r.AddNonvoter(s.ID, raftstate.OnStandby(s.Address), now.Index, m.cfg.Timing.Enqueue), nil
		}
		if err := m.spare(ctx, now, string(s.ID)); err != nil {
			return nil, err
		}
		return r.AddVoter(s.ID, raftstate.OnStandby(s.Address), now.Index, m.cfg.Timing.Enqueue), nil
	}
	if err := m.reconfigure(ctx, string(s.ID), mark); err != nil || s.Suffrage != raft.Voter {
		return err
	}
	return m.reconfigure(ctx, string(s.ID), func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if err := m.spare(ctx, now, string(s.ID)); err != nil {
			return nil, err
		}
		return r.DemoteVoter(s.ID, now.Index, m.cfg.Timing.Enqueue), nil
	})
}

// RemoveServer takes a server out of the cluster and tells it. Its store keeps what it
// holds. A voter is refused whose loss would leave too few that answer. A leader that is
// to remove itself hands leadership over and lets its successor do it.
func (m *Member) RemoveServer(ctx context.Context, ref string) error {
	s, err := m.leave(ctx, ref, errandRemove)
	if err != nil || s.ID == "" {
		return err
	}
	err = m.reconfigure(ctx, string(s.ID), func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if s.Suffrage == raft.Voter {
			if err := m.spare(ctx, now, string(s.ID)); err != nil {
				return nil, err
			}
		}
		return r.RemoveServer(s.ID, now.Index, m.cfg.Timing.Enqueue), nil
	})
	if err == nil {
		m.logger.Info("removed controller", "server", string(s.ID), "addr", raftstate.AddressOf(s))
		m.dismiss(s)
	}
	return err
}

// leave returns the server, or none after having had the errand done by a successor
// because the server is this one.
func (m *Member) leave(ctx context.Context, ref string, errand string) (raft.Server, error) {
	if _, err := m.server.Leading(); err != nil {
		return raft.Server{}, err
	}
	now := m.committed.Get()
	s, err := now.Resolve(ref)
	if err != nil || string(s.ID) != m.ServerID() {
		return s, err
	}
	if err := m.spare(ctx, now, string(s.ID)); err != nil {
		return s, err
	}
	if err := m.TransferLeadership(ctx, ""); err != nil {
		return s, err
	}
	return raft.Server{}, m.sendErrand(ctx, errand)
}

// reconfigure makes one change of the configuration that concerns one server, and
// returns when it is committed. Changes take turns; each is guarded by the index of the
// configuration that it was decided on.
func (m *Member) reconfigure(ctx context.Context, ref string,
	decide func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error),
) error {
	if err := m.takeTurn(ctx); err != nil {
		return err
	}
	defer m.endTurn()
	r, err := m.server.Leading()
	if err != nil {
		return err
	}
	now := m.committed.Get()
	s, err := now.Resolve(ref)
	if err != nil {
		return err
	}
	future, err := decide(r, now, s)
	if err != nil {
		return err
	}
	return m.awaitChange(ctx, future)
}

// takeTurn waits until no other change of the membership is under way.
func (m *Member) takeTurn(ctx context.Context) error {
	select {
	case m.changing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return core.Errorf(core.Unavailable, "another membership change is in progress: %w", ctx.Err())
	}
}

func (m *Member) endTurn() { <-m.changing }

// awaitChange returns when the change is committed and applied here.
func (m *Member) awaitChange(ctx context.Context, future raft.IndexFuture) error {
	done := make(chan error, 1)
	go func() { done <- future.Error() }() // ends with this leadership, or with raft
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		return core.Errorf(core.Unknown, "membership change interrupted, outcome unknown; check rowel member list: %w", ctx.Err())
	}
	switch {
	case err == nil:
		return m.server.Wait(ctx, m.progress.Wait(future.Index()))
	case errors.Is(err, raft.ErrNotLeader):
		return m.server.NotLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrRaftShutdown):
		return core.Errorf(core.Unavailable, "change the membership: %w", err)
	case errors.Is(err, raft.ErrLeadershipLost):
		return core.Errorf(core.Unknown, "leadership lost during the membership change, outcome unknown; check rowel member list: %w", err)
	default: // refused by raft: it changed meanwhile, or an address is taken
		return core.Errorf(core.Conflict, "change the membership: %w", err)
	}
}
