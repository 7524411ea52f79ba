package consensus

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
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
