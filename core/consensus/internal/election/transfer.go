// Package election adds to raft's elections: checked leadership transfers, a fast failover when the leader's process has
// ended, and a preference for voters that are reachable and fit to lead. None of it affects Raft's safety.
package election

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/replication"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Manager influences which voter leads.
type Manager struct {
	Server    *local.Server
	Client    *local.Client
	Committed *raftstate.Committed
	Contacts  *raftstate.Contacts
	Logger    hclog.Logger

	HeartbeatTimeout, ElectionTimeout time.Duration
	LeaderLease, UnreachableAfter     time.Duration

	Dial      func(ctx context.Context, address string) (net.Conn, error)
	Matrix    func(raftstate.Configuration) reach.Matrix // the members' recent reachability reports
	Faults    func() reach.Report                        // this member's
	Transport func() *replication.Transport
}

// Transfer transfers leadership to a voter, or to the best one if ref is "". It refuses one that a quorum cannot reach.
func (m *Manager) Transfer(ctx context.Context, ref string) error {
	if r := m.Server.Raft.Load(); r != nil && r.State() == raft.Leader && ref != "" {
		servers := raftstate.Latest(r)
		if s, err := m.successor(r, ref); err == nil && m.Matrix(servers).CutOff(string(s.ID)) {
			return core.Errorf(core.Conflict, `%s cannot lead: a quorum cannot reach it, or it cannot reach one; see its "rowel status"`,
				identity.NameOf(string(s.ID)))
		}
	}
	return m.TransferTo(ctx, ref)
}

// TransferTo is Transfer for a caller that has checked the voter's reachability.
func (m *Manager) TransferTo(ctx context.Context, ref string) error {
	r := m.Server.Raft.Load()
	if r == nil || r.State() != raft.Leader {
		return m.Server.NotLeader()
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
			m.Contacts.Update(string(target.ID), func(c *raftstate.Contact) { c.TransferFailed = time.Now() })
		}
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return core.Errorf(core.Unavailable, "transfer leadership to %s: %w", identity.NameOf(string(target.ID)), err)
	}
	return nil
}

// awaitReplication waits briefly for proof that replication to a server works, newer than the last failed transfer
// to it. A transfer that times out leaves a request in a channel of one slot. If the replication goroutine does not
// take it out, a second transfer blocks there and the leader refuses every proposal for good (hashicorp/raft#696).
func (m *Manager) awaitReplication(ctx context.Context, r *raft.Raft, id string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*m.ElectionTimeout)
	defer cancel()
	for ; ctx.Err() == nil; retry.Sleep(ctx, local.ShortPoll) {
		if r.State() != raft.Leader {
			return m.Server.NotLeader()
		}
		if c := m.Contacts.Get(id); c.Replicated.After(c.TransferFailed) && time.Since(c.Replicated) <= m.Contacts.Gap {
			return nil
		}
	}
	return core.Errorf(core.Conflict, "%s is not caught up: it is not receiving log entries; retry when \"rowel member list\" shows no lag",
		identity.NameOf(id))
}

// successor returns the target of a transfer.
func (m *Manager) successor(r *raft.Raft, ref string) (raft.Server, error) {
	conf := raftstate.Latest(r)
	if ref == "" {
		return m.mostAdvanced(conf)
	}
	s, err := conf.Resolve(ref)
	id := string(s.ID)
	switch {
	case err != nil:
		return s, err
	case id == m.Server.ID:
		return s, core.Errorf(core.Conflict, "%s is already the leader", identity.NameOf(id))
	case s.Suffrage != raft.Voter:
		return s, core.Errorf(core.Conflict, "%s is a non-voter and cannot become leader: promote it first", identity.NameOf(id))
	case !m.Contacts.IsAnswering(id):
		return s, core.Errorf(core.Conflict, "%s at %s is unreachable", identity.NameOf(id), raftstate.AddressOf(s))
	}
	if lag := m.Contacts.Lag(r, id); lag > raftstate.MaxLag {
		return s, core.Errorf(core.Conflict, "%s is not caught up: it is %d log entries behind", identity.NameOf(id), lag)
	}
	return s, nil
}

// mostAdvanced returns the other voter with the longest log, preferring those that are reachable and fit to lead.
func (m *Manager) mostAdvanced(conf raftstate.Configuration) (raft.Server, error) {
	others := slices.DeleteFunc(slices.Clone(conf.Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == m.Server.ID
	})
	if len(others) == 0 {
		return raft.Server{}, core.Errorf(core.Conflict, "transfer leadership: this controller is the only voter")
	}
	matrix := m.Matrix(conf)
	reachable := slices.DeleteFunc(slices.Clone(others), func(s raft.Server) bool {
		id := string(s.ID)
		return matrix.CutOff(id) || matrix.Reports[id].Stranded > 0 || !m.Contacts.IsAnswering(id)
	})
	if len(reachable) > 0 {
		others = reachable
	}
	return slices.MaxFunc(others, func(a, b raft.Server) int {
		x, y := m.Contacts.Get(string(a.ID)), m.Contacts.Get(string(b.ID))
		late := func(c raftstate.Contact) time.Duration { return max(0, time.Since(c.At)-m.Contacts.Gap) }
		return cmp.Or(cmp.Compare(late(y), late(x)), matrix.CompareSuccessors(string(b.ID), string(a.ID)), cmp.Compare(x.Match, y.Match))
	}), nil
}

// ForceElection asks another voter to campaign if the others can form a quorum without this leader: the fault
// may be in its own network link. A regular transfer would first wait for the replication that is failing.
func (m *Manager) ForceElection(r *raft.Raft) {
	servers := raftstate.Latest(r)
	answering := slices.DeleteFunc(servers.Voters(), func(id string) bool { return !m.Contacts.IsAnswering(id) })
	target, err := m.mostAdvanced(servers)
	if err != nil || len(answering) <= len(servers.Voters())/2 {
		return
	}
	m.Logger.Warn("transferring leadership because commits are stalled", "server", string(target.ID))
	m.Server.Tasks.Go(func() {
		err := m.Transport().TimeoutNow(target.ID, target.Address, campaignRequest(), &raft.TimeoutNowResponse{})
		if err != nil {
			m.Logger.Warn("leadership transfer failed", "server", string(target.ID), "error", err)
		}
	})
}

// CanMakeRoom reports whether MakeRoom would find a voter. It reads memory only.
func (m *Manager) CanMakeRoom() bool {
	r := m.Server.Raft.Load()
	if r == nil {
		return false
	}
	matrix, own := m.Matrix(raftstate.Latest(r)), m.Faults()
	return slices.ContainsFunc(matrix.Voters, func(id string) bool {
		report, known := matrix.Reports[id]
		isFitter := id != m.Server.ID && known && !report.Legacy && report.UnfitnessBeside(own) < own.Unfitness()
		isConnected := report.Stranded == 0 && !matrix.CutOff(id) && m.Contacts.IsAnswering(id)
		return isFitter && isConnected && m.Contacts.Lag(r, id) <= raftstate.MaxLag
	})
}

// MakeRoom transfers leadership to a voter that is fitter to lead.
func (m *Manager) MakeRoom(ctx context.Context) error {
	r := m.Server.Raft.Load()
	if r == nil {
		return m.Server.NotLeader()
	}
	var addresses []string
	for _, server := range raftstate.Latest(r).Servers {
		if m.Contacts.IsAnswering(string(server.ID)) { // the survey would wait for a silent one until ctx is done
			addresses = append(addresses, raftstate.AddressOf(server))
		}
	}
	reason := core.Errorf(core.Conflict, "no other controller is better off")
	matrix, own := m.Matrix(raftstate.Latest(r)), m.Faults()
	others := slices.DeleteFunc(m.Client.Survey(addresses), func(other local.Answer) bool {
		report := matrix.Reports[other.ServerID]
		report.LowSpace = other.Short // which is newer, and which every version tells
		isBetterOff := report.UnfitnessBeside(own) < max(own.Unfitness(), 1)
		return other.Err != nil || other.Cluster != m.Server.ClusterID() || report.Stranded > 0 || !isBetterOff
	})
	slices.SortStableFunc(others, func(a, b local.Answer) int { return matrix.CompareSuccessors(a.ServerID, b.ServerID) })
	for _, other := range others {
		if reason = m.Transfer(ctx, other.ServerID); reason == nil {
			return nil
		}
	}
	return reason
}
