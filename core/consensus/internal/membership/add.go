package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// HandleJoin adds the sender of a handshake, or updates its address if it is a member.
func (m *Manager) HandleJoin(h transport.Hello) error {
	if _, err := m.Server.Leading(); err != nil {
		return err
	}
	if err := m.Client.RefuseReplaced(h); err != nil {
		return err
	}
	id := m.Server.Identity.Get()
	switch {
	case h.ClusterName != m.Client.ClusterName:
		return fmt.Errorf("controller %s is configured for cluster %q, this one is %q", h.SenderID, h.ClusterName, m.Client.ClusterName)
	case h.Cluster != "" && h.Cluster != id.Cluster:
		return fmt.Errorf("controller %s belongs to cluster %s, this is %s", h.SenderID, h.Cluster, id.Cluster)
	}
	a, err := m.Client.Identify(h.SenderAddress)
	if err != nil {
		return fmt.Errorf("controller %s is unreachable at its advertised address: %w", h.SenderID, err)
	}
	if a.ServerID != h.SenderID || a.Nonce != h.Nonce {
		return fmt.Errorf("%s, the advertised address of controller %s, belongs to another process (%s)", h.SenderAddress, h.SenderID, a.ServerID)
	}
	ctx, cancel := context.WithTimeout(m.Server.Ctx, m.TransportTimeout*4/5)
	defer cancel()
	if h.Cluster != "" {
		return m.updateAddress(ctx, a)
	}
	_, err = m.addAndInvite(ctx, a)
	return err
}

// Add adds the server at an address as a non-voter.
func (m *Manager) Add(ctx context.Context, address string) (raft.Server, error) {
	if _, err := m.Server.Leading(); err != nil {
		return raft.Server{}, err
	}
	a, err := m.Client.Identify(address)
	id := m.Server.Identity.Get()
	switch {
	case err != nil:
		return raft.Server{}, core.Errorf(core.Conflict, "cannot connect to a controller at %s (%w): check that this is its Raft port (raft.listen)", address, err)
	case a.ServerID == id.ServerID():
		return raft.Server{}, core.Errorf(core.Conflict, "%s is this controller, %s", address, identity.NameOf(a.ServerID))
	case a.ClusterName != m.Client.ClusterName:
		return raft.Server{}, core.Errorf(core.Conflict, "%s at %s is configured for cluster %q, this one is %q",
			identity.NameOf(a.ServerID), address, a.ClusterName, m.Client.ClusterName)
	case a.Cluster != "" && a.Cluster != id.Cluster:
		return raft.Server{}, core.Errorf(core.Conflict, "%s at %s belongs to cluster %s, this one is %s: empty its data directory to move it here",
			identity.NameOf(a.ServerID), address, a.Cluster, id.Cluster)
	}
	if s, found := m.Committed.Get().Find(a.ServerID); found && a.Cluster != "" {
		return raft.Server{}, core.Errorf(core.Conflict, "%s at %s is already a member",
			identity.NameOf(a.ServerID), raftstate.AddressOf(s))
	}
	a.Address = address // the operator's address overrides the advertised one
	return m.addAndInvite(ctx, a)
}

func (m *Manager) addAndInvite(ctx context.Context, a transport.Reply) (raft.Server, error) {
	if reached := m.Level.Cluster(); max(a.Level, 1) < reached {
		return raft.Server{}, core.Errorf(core.Conflict, "%s runs version %s, which is too old for this cluster (feature level %d of %d): upgrade it first",
			identity.NameOf(a.ServerID), a.Version, max(a.Level, 1), reached)
	}
	s, known := m.Committed.Get().Find(a.ServerID)
	if known && raftstate.AddressOf(s) != a.Address { // it was invited at another address
		if err := m.updateAddress(ctx, a); err != nil {
			return s, err
		}
	}
	if !known {
		if err := m.removeSameName(ctx, a); err != nil {
			return s, err
		}
		if err := m.AddNonvoter(ctx, a); err != nil {
			return s, err
		}
		m.Logger.Info("added controller", "server", a.ServerID, "addr", a.Address)
	}
	s, _ = m.Committed.Get().Find(a.ServerID)
	return s, m.invite(a.ServerID, a.Address)
}

// AddNonvoter adds a server to the configuration without inviting it.
func (m *Manager) AddNonvoter(ctx context.Context, a transport.Reply) error {
	if err := m.lock(ctx); err != nil {
		return err
	}
	defer m.unlock()
	r, err := m.Server.Leading()
	if err != nil {
		return err
	}
	conf := m.Committed.Get()
	if _, known := conf.Find(a.ServerID); known {
		return nil
	}
	for _, s := range conf.Servers {
		if raftstate.AddressOf(s) == a.Address {
			return core.Errorf(core.Conflict, "%s is the address of member %s: remove that controller first, or give %s another address",
				a.Address, identity.NameOf(string(s.ID)), identity.NameOf(a.ServerID))
		}
	}
	return m.awaitChange(ctx, r.AddNonvoter(raft.ServerID(a.ServerID), raft.ServerAddress(a.Address), conf.Index, m.EnqueueTimeout))
}

// removeSameName removes the former incarnation of a wiped server, unless it still runs or the quorum needs it.
func (m *Manager) removeSameName(ctx context.Context, a transport.Reply) error {
	i := slices.IndexFunc(m.Committed.Get().Servers, func(s raft.Server) bool {
		return identity.NameOf(string(s.ID)) == identity.NameOf(a.ServerID) && string(s.ID) != a.ServerID
	})
	if i < 0 {
		return nil
	}
	old := m.Committed.Get().Servers[i]
	id := string(old.ID)
	alive := id == m.Server.ID || m.Contacts.IsAnswering(id)
	if !alive {
		there, err := m.Client.Identify(raftstate.AddressOf(old))
		alive = err == nil && there.ServerID == id
	}
	if alive {
		return core.Errorf(core.Conflict, "duplicate controller name %s: %s at %s is a running member, and %s at %s is new; rename one of them",
			identity.NameOf(id), id, raftstate.AddressOf(old), a.ServerID, a.Address)
	}
	m.Logger.Warn("replacing a controller that lost its store", "server", id, "by", a.ServerID)
	if err := m.remove(ctx, id); err != nil {
		return fmt.Errorf("%s rejoined with an empty store, but its old membership cannot be removed: %w",
			identity.NameOf(id), err)
	}
	return nil
}

// updateAddress changes a member's address, unless a copy of it runs at the old one.
func (m *Manager) updateAddress(ctx context.Context, a transport.Reply) error {
	return m.reconfigure(ctx, a.ServerID, func(r *raft.Raft, conf raftstate.Configuration, s raft.Server) (raft.IndexFuture, error) {
		if raftstate.AddressOf(s) == a.Address {
			return noChange{}, nil
		}
		there, err := m.Client.Identify(raftstate.AddressOf(s))
		if err == nil && there.ServerID == a.ServerID && there.Nonce != a.Nonce {
			return nil, core.Errorf(core.Conflict, "controller %s runs at both %s and %s: one has a copy of the other's store; empty its data directory",
				a.ServerID, raftstate.AddressOf(s), a.Address)
		}
		m.Logger.Info("controller address changed", "server", a.ServerID, "from", raftstate.AddressOf(s), "to", a.Address)
		return m.setAddress(r, conf, s, a.Address), nil
	})
}

// setAddress keeps the server's suffrage and demoted mark.
func (m *Manager) setAddress(r *raft.Raft, conf raftstate.Configuration, s raft.Server, address string) raft.IndexFuture {
	to := raft.ServerAddress(address)
	if raftstate.IsDemoted(s) {
		to = raftstate.WithDemotedMark(to)
	}
	if s.Suffrage == raft.Voter {
		return r.AddVoter(s.ID, to, conf.Index, m.EnqueueTimeout)
	}
	return r.AddNonvoter(s.ID, to, conf.Index, m.EnqueueTimeout)
}

// noChange is the future of an unnecessary change.
type noChange struct{}

func (noChange) Error() error  { return nil }
func (noChange) Index() uint64 { return 0 }

// invite tells a server that it is a member.
func (m *Manager) invite(id, address string) error {
	h := m.Client.Hello(address)
	h.TargetID = id
	if _, err := m.Client.Stream.Call(address, transport.PurposeInvite, h); err != nil {
		return core.Errorf(core.Unavailable, "%s was added but did not accept the invitation, which will be sent again: %w",
			identity.NameOf(id), err)
	}
	return nil
}
