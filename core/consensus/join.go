package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// How a server comes into a cluster that exists. It asks: an empty server asks the
// leader that its peers name, or an operator tells the leader where it waits. The leader
// dials the server back at the address that it claims, makes it a non-voter, and invites
// it: the invitation names the cluster, and the server puts that on disk before its Raft
// runs. It gets a vote once it has been caught up and stable for a while; see tenure.go.
//
// Every step may be lost. A server that has not got its invitation asks again, and a
// leader that finds a server of its configuration without a cluster invites it again.

// requestJoin asks the leader of the cluster that was found to take this server in.
func (m *Member) requestJoin(found []local.Answer) error {
	var cluster, leader string
	var seen []string
	for _, s := range found {
		switch {
		case !s.IsMember() || m.client.IsSelf(s.Reply):
			continue
		case s.ServerID == m.ServerID():
			return fmt.Errorf("%s has a copy of this controller's store (%s): empty one of the two data directories", s.Target, s.ServerID)
		case s.ClusterName != m.cfg.Cluster:
			return fmt.Errorf("%s (%s) is configured for cluster %q, this controller for %q", s.ServerID, s.Target, s.ClusterName, m.cfg.Cluster)
		case cluster != "" && s.Cluster != cluster:
			return fmt.Errorf("the peers belong to two clusters, %s and %s: list the controllers of only one", cluster, s.Cluster)
		}
		cluster = s.Cluster
		seen = append(seen, identity.NameOf(s.ServerID))
		if s.Leading {
			leader = s.Target
		} else if leader == "" {
			leader = s.LeaderAddress
		}
	}
	if leader == "" {
		return fmt.Errorf("no quorum: cluster %s has no leader (its member %s is reachable); a majority of its voters must run before this controller can join",
			cluster, seen)
	}
	h := m.client.Hello(leader)
	if _, err := m.stream.Call(leader, transport.PurposeJoin, h); err != nil {
		return fmt.Errorf("join cluster %s: %w", cluster, err)
	}
	return nil
}

// enrol takes a server in that asks for it, or notes that a member has moved.
func (m *Member) enrol(h transport.Hello) error {
	if _, err := m.server.Leading(); err != nil {
		return err
	}
	if err := m.client.RefuseReplaced(h); err != nil {
		return err
	}
	id := m.server.Identity.Get()
	switch {
	case h.ClusterName != m.cfg.Cluster:
		return fmt.Errorf("controller %s is configured for cluster %q, this one is %q", h.SenderID, h.ClusterName, m.cfg.Cluster)
	case h.Cluster != "" && h.Cluster != id.Cluster:
		return fmt.Errorf("controller %s belongs to cluster %s, this is %s", h.SenderID, h.Cluster, id.Cluster)
	}
	a, err := m.client.Identify(h.SenderAddress)
	if err != nil {
		return fmt.Errorf("controller %s is unreachable at its advertised address: %w", h.SenderID, err)
	}
	if a.ServerID != h.SenderID || a.Nonce != h.Nonce {
		return fmt.Errorf("%s, the advertised address of controller %s, belongs to another process (%s)", h.SenderAddress, h.SenderID, a.ServerID)
	}
	ctx, cancel := context.WithTimeout(m.server.Ctx, m.cfg.Timing.Transport*4/5)
	defer cancel()
	if h.Cluster != "" {
		return m.relocate(ctx, a)
	}
	_, err = m.takeIn(ctx, a)
	return err
}

// AddServer takes the replica in that waits at a Raft address: one with an empty store,
// or one that was removed from this cluster. It returns when the server is a non-voter;
// the leader gives it a vote once it is caught up and stable. Errors: see PromoteServer.
func (m *Member) AddServer(ctx context.Context, address string) (Server, error) {
	r, err := m.server.Leading()
	if err != nil {
		return Server{}, err
	}
	a, err := m.client.Identify(address)
	switch id := m.server.Identity.Get(); {
	case err != nil:
		return Server{}, core.Errorf(core.Conflict, "cannot connect to a controller at %s (%w): check that this is its Raft port (raft.listen)", address, err)
	case a.ServerID == id.ServerID():
		return Server{}, core.Errorf(core.Conflict, "%s is this controller, %s", address, identity.NameOf(a.ServerID))
	case a.ClusterName != m.cfg.Cluster:
		return Server{}, core.Errorf(core.Conflict, "%s at %s is configured for cluster %q, this one is %q",
			identity.NameOf(a.ServerID), address, a.ClusterName, m.cfg.Cluster)
	case a.Cluster != "" && a.Cluster != id.Cluster:
		return Server{}, core.Errorf(core.Conflict, "%s at %s belongs to cluster %s, this one is %s: empty its data directory to move it here",
			identity.NameOf(a.ServerID), address, a.Cluster, id.Cluster)
	}
	if s, found := m.committed.Get().Find(a.ServerID); found && a.Cluster != "" {
		return Server{}, core.Errorf(core.Conflict, "%s at %s is already a member",
			identity.NameOf(a.ServerID), raftstate.AddressOf(s))
	}
	a.Address = address // as the operator says it is reached
	s, err := m.takeIn(ctx, a)
	if err != nil {
		return Server{}, err
	}
	return m.portray(r, s), nil
}

// takeIn makes a server a non-voter and invites it.
func (m *Member) takeIn(ctx context.Context, a transport.Reply) (raft.Server, error) {
	if reached := m.level.Cluster(); max(a.Level, 1) < reached {
		return raft.Server{}, core.Errorf(core.Conflict, "%s runs version %s, which is too old for this cluster (feature level %d of %d): upgrade it first",
			identity.NameOf(a.ServerID), a.Version, max(a.Level, 1), reached)
	}
	s, known := m.committed.Get().Find(a.ServerID)
	if known && raftstate.AddressOf(s) != a.Address { // it was invited at another address
		if err := m.relocate(ctx, a); err != nil {
			return s, err
		}
	}
	if !known {
		if err := m.retireNamesake(ctx, a); err != nil {
			return s, err
		}
		if err := m.addNonvoter(ctx, a); err != nil {
			return s, err
		}
		m.logger.Info("added controller", "server", a.ServerID, "addr", a.Address)
	}
	s, _ = m.committed.Get().Find(a.ServerID)
	return s, m.invite(a.ServerID, a.Address)
}

func (m *Member) addNonvoter(ctx context.Context, a transport.Reply) error {
	if err := m.takeTurn(ctx); err != nil {
		return err
	}
	defer m.endTurn()
	r, err := m.server.Leading()
	if err != nil {
		return err
	}
	now := m.committed.Get()
	if _, known := now.Find(a.ServerID); known {
		return nil
	}
	for _, s := range now.Servers {
		if raftstate.AddressOf(s) == a.Address {
			return core.Errorf(core.Conflict, "%s is the address of member %s: remove that controller first, or give %s another address",
				a.Address, identity.NameOf(string(s.ID)), identity.NameOf(a.ServerID))
		}
	}
	return m.awaitChange(ctx, r.AddNonvoter(raft.ServerID(a.ServerID), raft.ServerAddress(a.Address), now.Index, m.cfg.Timing.Enqueue))
}

// retireNamesake removes the server whose name the new one has, if it is gone: its disk
// was wiped, and the cluster waits for a vote that never comes. It never removes one that
// lives, nor one without which the others have no quorum.
func (m *Member) retireNamesake(ctx context.Context, a transport.Reply) error {
	i := slices.IndexFunc(m.committed.Get().Servers, func(s raft.Server) bool {
		return identity.NameOf(string(s.ID)) == identity.NameOf(a.ServerID) && string(s.ID) != a.ServerID
	})
	if i < 0 {
		return nil
	}
	old := m.committed.Get().Servers[i]
	id := string(old.ID)
	alive := id == m.ServerID() || m.contacts.IsAnswering(id)
	if !alive {
		there, err := m.client.Identify(raftstate.AddressOf(old))
		alive = err == nil && there.ServerID == id
	}
	if alive {
		return core.Errorf(core.Conflict, "duplicate controller name %s: %s at %s is a running member, and %s at %s is new; rename one of them",
			identity.NameOf(id), id, raftstate.AddressOf(old), a.ServerID, a.Address)
	}
	m.logger.Warn("replacing a controller that lost its store", "server", id, "by", a.ServerID)
	err := m.reconfigure(ctx, id, func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if s.Suffrage == raft.Voter {
			if err := m.spare(ctx, now, id); err != nil {
				return nil, err
			}
		}
		return r.RemoveServer(s.ID, now.Index, m.cfg.Timing.Enqueue), nil
	})
	if err != nil {
		return fmt.Errorf("%s rejoined with an empty store, but its old membership cannot be removed: %w",
			identity.NameOf(id), err)
	}
	return nil
}

// relocate notes in the configuration where a member is now.
func (m *Member) relocate(ctx context.Context, a transport.Reply) error {
	return m.reconfigure(ctx, a.ServerID, func(r *raft.Raft, now raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if raftstate.AddressOf(s) == a.Address {
			return noChange{}, nil
		}
		there, err := m.client.Identify(raftstate.AddressOf(s))
		if err == nil && there.ServerID == a.ServerID && there.Nonce != a.Nonce {
			return nil, core.Errorf(core.Conflict, "controller %s runs at both %s and %s: one has a copy of the other's store; empty its data directory",
				a.ServerID, raftstate.AddressOf(s), a.Address)
		}
		m.logger.Info("controller address changed", "server", a.ServerID, "from", raftstate.AddressOf(s), "to", a.Address)
		return m.setAddress(r, now, s, a.Address), nil
	})
}

// setAddress changes a server's address and nothing else.
func (m *Member) setAddress(r *raft.Raft, now raftstate.Configuration, s raft.Server, address string) raft.IndexFuture {
	to := raft.ServerAddress(address)
	if raftstate.IsOnStandby(s) {
		to = raftstate.OnStandby(to)
	}
	if s.Suffrage == raft.Voter {
		return r.AddVoter(s.ID, to, now.Index, m.cfg.Timing.Enqueue)
	}
	return r.AddNonvoter(s.ID, to, now.Index, m.cfg.Timing.Enqueue)
}

// noChange is the future of a change that there is no need for.
type noChange struct{}

func (noChange) Error() error  { return nil }
func (noChange) Index() uint64 { return 0 }

// invite tells a server that it is a member.
func (m *Member) invite(id, address string) error {
	h := m.client.Hello(address)
	h.TargetID = id
	if _, err := m.stream.Call(address, transport.PurposeInvite, h); err != nil {
		return core.Errorf(core.Unavailable, "%s was added but did not accept the invitation, which will be sent again: %w",
			identity.NameOf(id), err)
	}
	return nil
}

// acceptInvitation joins the cluster that invites this server, on disk first.
func (m *Member) acceptInvitation(h transport.Hello) error {
	self := m.ServerID()
	if h.TargetID != self {
		return fmt.Errorf("this is controller %s, not %s", self, h.TargetID)
	}
	if h.ClusterName != m.cfg.Cluster {
		return fmt.Errorf("this controller is configured for cluster %q, not %q", m.cfg.Cluster, h.ClusterName)
	}
	if h.Cluster == "" || len(h.Cluster) > identity.MaxClusterIDBytes ||
		h.Members == nil || !slices.Contains(h.Members.Servers, self) {
		return fmt.Errorf("the invitation from %s does not list controller %s as a member", h.SenderID, self)
	}
	if err := m.accept(h); err != nil {
		return err
	}
	return m.takePart()
}

func (m *Member) accept(h transport.Hello) error {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id := m.server.Identity.Get()
	if id.Cluster != "" && id.Cluster != h.Cluster {
		return fmt.Errorf("cluster ID mismatch: controller %s belongs to cluster %s, this is controller %s of cluster %s",
			h.SenderID, h.Cluster, id.ServerID(), id.Cluster)
	}
	if id.Cluster != "" && id.InvitedAt >= h.Members.Index {
		return nil
	}
	fresh := id.Cluster == ""
	id.Cluster, id.Pending, id.InvitedAt = h.Cluster, nil, h.Members.Index
	id.RecoveredFrom = h.RecoveredFrom
	if err := m.server.Identity.Save(id); err != nil {
		m.server.Failure.Fail(DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	if fresh {
		m.logger.Info("joined cluster", "cluster_id", id.Cluster, "leader", h.SenderID)
	}
	return nil
}
