package consensus

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// TransferLeadership hands leadership to a voter, "" for the most advanced one, and
// returns when this member no longer leads. Conflict also: this member is the only voter.
// It refuses a named voter that is known to be unreachable.
func (m *Member) TransferLeadership(ctx context.Context, ref string) error {
	if r := m.server.Raft.Load(); r != nil && r.State() == raft.Leader && ref != "" {
		servers := raftstate.Latest(r)
		if s, err := m.successor(r, ref); err == nil && m.paths.matrix(servers).CutOff(string(s.ID)) {
			return core.Errorf(core.Conflict, `%s cannot lead: a quorum cannot reach it, or it cannot reach one; see its "rowel status"`,
				identity.NameOf(string(s.ID)))
		}
	}
	return m.transferTo(ctx, ref)
}

// transferTo is TransferLeadership for a caller that has weighed the voter's reachability.
func (m *Member) transferTo(ctx context.Context, ref string) error {
	r := m.server.Raft.Load()
	if r == nil || r.State() != raft.Leader {
		return m.server.NotLeader()
	}
	target, err := m.successor(r, ref)
	if err != nil {
		return err
	}
	if err := m.awaitReplication(ctx, r, string(target.ID)); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { // ends with raft, unless the request is still queued at its shutdown
		err := r.LeadershipTransferToServer(target.ID, target.Address).Error()
		if err != nil {
			m.contacts.Update(string(target.ID), func(c *raftstate.Contact) { c.TransferFailed = time.Now() })
		}
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			return core.Errorf(core.Unavailable, "transfer leadership to %s: %w", identity.NameOf(string(target.ID)), err)
		}
		return nil
	case <-ctx.Done():
		return core.Errorf(core.Unavailable, "transfer leadership to %s: %w", identity.NameOf(string(target.ID)), ctx.Err())
	}
}

// awaitReplication waits briefly for proof that replication to a server works, newer than the last failed transfer
// to it. A transfer that times out leaves a request in a channel of one slot. If the replication goroutine does not
// take it out, a second transfer blocks there and the leader refuses every proposal for good (hashicorp/raft#696).
func (m *Member) awaitReplication(ctx context.Context, r *raft.Raft, id string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*m.cfg.Timing.Election)
	defer cancel()
	for ; ctx.Err() == nil; retry.Sleep(ctx, local.Poll) {
		if r.State() != raft.Leader {
			return m.server.NotLeader()
		}
		if c := m.contacts.Get(id); c.Replicated.After(c.TransferFailed) && time.Since(c.Replicated) <= m.contacts.Gap {
			return nil
		}
	}
	return core.Errorf(core.Conflict, "%s is not caught up: it is not receiving log entries; retry when \"rowel member list\" shows no lag",
		identity.NameOf(id))
}

// successor finds the voter that is to lead.
func (m *Member) successor(r *raft.Raft, ref string) (raft.Server, error) {
	now := raftstate.Latest(r) // also before it is committed
	if ref == "" {
		return m.mostAdvanced(now)
	}
	s, err := now.Resolve(ref)
	switch id := string(s.ID); {
	case err != nil:
		return s, err
	case id == m.ServerID():
		return s, core.Errorf(core.Conflict, "%s is already the leader", identity.NameOf(id))
	case s.Suffrage != raft.Voter:
		return s, core.Errorf(core.Conflict, "%s is a non-voter and cannot become leader: promote it first", identity.NameOf(id))
	case !m.contacts.IsAnswering(id):
		return s, core.Errorf(core.Conflict, "%s at %s is unreachable", identity.NameOf(id), raftstate.AddressOf(s))
	}
	if lag := m.contacts.Lag(r, string(s.ID)); lag > raftstate.MaxLag {
		return s, core.Errorf(core.Conflict, "%s is not caught up: it is %d log entries behind",
			identity.NameOf(string(s.ID)), lag)
	}
	return s, nil
}

// mostAdvanced returns the voter beside this one that holds most of the log, of those
// that answer, can be reached and have no storage fault, if there are any.
func (m *Member) mostAdvanced(now raftstate.Configuration) (raft.Server, error) {
	others := slices.DeleteFunc(slices.Clone(now.Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == m.ServerID()
	})
	if len(others) == 0 {
		return raft.Server{}, core.Errorf(core.Conflict, "transfer leadership: this controller is the only voter")
	}
	matrix := m.paths.matrix(now)
	reachable := slices.DeleteFunc(slices.Clone(others), func(s raft.Server) bool {
		id := string(s.ID)
		return matrix.CutOff(id) || matrix.Reports[id].Stranded > 0 || !m.contacts.IsAnswering(id)
	})
	if len(reachable) > 0 {
		others = reachable
	}
	return slices.MaxFunc(others, func(a, b raft.Server) int {
		x, y := m.contacts.Get(string(a.ID)), m.contacts.Get(string(b.ID))
		late := func(c raftstate.Contact) time.Duration { return max(0, time.Since(c.At)-m.contacts.Gap) }
		return cmp.Or(cmp.Compare(late(y), late(x)), matrix.CompareStorage(string(b.ID), string(a.ID)), cmp.Compare(x.Match, y.Match))
	}), nil
}

// forceElection asks another voter to campaign if the others can form a quorum without this leader: the fault
// may be in its own network link. A regular transfer would first wait for the replication that is failing.
func (m *Member) forceElection(r *raft.Raft) {
	servers := raftstate.Latest(r)
	answering := slices.DeleteFunc(servers.Voters(), func(id string) bool { return !m.contacts.IsAnswering(id) })
	target, err := m.mostAdvanced(servers)
	if err != nil || len(answering) <= len(servers.Voters())/2 {
		return
	}
	m.logger.Warn("transferring leadership because commits are stalled", "server", string(target.ID))
	m.server.Tasks.Go(func() {
		err := m.transport().TimeoutNow(target.ID, target.Address, campaignRequest(), &raft.TimeoutNowResponse{})
		if err != nil {
			m.logger.Warn("leadership transfer failed", "server", string(target.ID), "error", err)
		}
	})
}
