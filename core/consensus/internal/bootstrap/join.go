package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// To join, an empty server asks the leader, or an operator does. The leader dials it back, adds it as a non-voter and
// sends an invitation, which the server persists before it starts Raft. Both sides repeat their step until it succeeds.

// requestJoin asks the leader of the peers' cluster to add this server.
func (m *Manager) requestJoin(found []local.Answer) error {
	var cluster, leader string
	var seen []string
	for _, s := range found {
		switch {
		case !s.IsMember() || m.Client.IsSelf(s.Reply) || isReplaced(s.Cluster, found):
			continue
		case s.ServerID == m.Server.ID:
			return fmt.Errorf("%s has a copy of this controller's store (%s): empty one of the two data directories", s.Target, s.ServerID)
		case s.ClusterName != m.Client.ClusterName:
			return fmt.Errorf("%s (%s) is configured for cluster %q, this controller for %q", s.ServerID, s.Target, s.ClusterName, m.Client.ClusterName)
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
	h := m.Client.Hello(leader)
	if _, err := m.Client.Stream.Call(leader, transport.PurposeJoin, h); err != nil {
		return fmt.Errorf("join cluster %s: %w", cluster, err)
	}
	return nil
}

// isReplaced reports whether one of the answers comes from a cluster's successor.
func isReplaced(cluster string, found []local.Answer) bool {
	return slices.ContainsFunc(found, func(s local.Answer) bool { return s.IsMember() && slices.Contains(s.RecoveredFrom, cluster) })
}

// HandleInvitation persists an invitation and starts Raft.
func (m *Manager) HandleInvitation(h transport.Hello) error {
	self := m.Server.ID
	if h.TargetID != self {
		return fmt.Errorf("this is controller %s, not %s", self, h.TargetID)
	}
	if h.ClusterName != m.Client.ClusterName {
		return fmt.Errorf("this controller is configured for cluster %q, not %q", m.Client.ClusterName, h.ClusterName)
	}
	if h.Cluster == "" || len(h.Cluster) > identity.MaxClusterIDBytes ||
		h.Members == nil || !slices.Contains(h.Members.Servers, self) {
		return fmt.Errorf("the invitation from %s does not list controller %s as a member", h.SenderID, self)
	}
	if err := m.saveInvitation(h); err != nil {
		return err
	}
	return m.startOrFail()
}

func (m *Manager) saveInvitation(h transport.Hello) error {
	m.Server.Identity.Lock()
	defer m.Server.Identity.Unlock()
	id := m.Server.Identity.Get()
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
	if err := m.Server.Identity.Save(id); err != nil {
		m.Server.Failure.Fail(failstop.DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	if fresh {
		m.Logger.Info("joined cluster", "cluster_id", id.Cluster, "leader", h.SenderID)
	}
	return nil
}

// HandleRaft admits a Raft connection from this cluster to this server ID. A prepared store joins the cluster first.
func (m *Manager) HandleRaft(h transport.Hello) error {
	self := m.Server.ID
	if h.Cluster == "" {
		return fmt.Errorf("controller %s belongs to no cluster and cannot take part in Raft", h.SenderID)
	}
	if err := m.Client.RefuseReplaced(h); err != nil {
		return err
	}
	if h.TargetID == self && m.Server.Identity.Get().Cluster == "" {
		if err := m.joinPrepared(h); err != nil {
			return err
		}
	}
	if cluster := m.Server.Identity.Get().Cluster; cluster != "" && h.Cluster != cluster {
		return fmt.Errorf("cluster ID mismatch: controller %s belongs to cluster %s, this is controller %s of cluster %s", h.SenderID, h.Cluster, self, cluster)
	}
	if h.TargetID != self {
		return fmt.Errorf("server ID mismatch: this is controller %s, not %s, which has lost its data directory or changed its address", self, h.TargetID)
	}
	m.ObserveMembers(h.Cluster, h.Members) // raft's leader keeps calling a removed server for a while
	return m.startOrFail()
}

// startOrFail starts Raft unless it runs already. An error is fatal.
func (m *Manager) startOrFail() error {
	if err := m.StartRaft(); err != nil {
		m.Server.Failure.Fail(failstop.DeathStart, err, time.Now())
		return err
	}
	return nil
}

// expectedElsewhere reports whether an empty server without peers is a founder that has lost its store: it has a
// PeersFile, or a cluster of its name calls it within FoundingDelay.
func (m *Manager) expectedElsewhere() (bool, error) {
	if m.PeersFile != "" {
		text, err := os.ReadFile(m.PeersFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("read the addresses of the other controllers: %w", err)
		}
		for _, address := range strings.Fields(string(text)) {
			m.neighbors.addSeed(address)
		}
	}
	for deadline := time.Now().Add(m.FoundingDelay); time.Now().Before(deadline) && len(m.neighbors.seeds()) == 0; {
		retry.Sleep(m.Server.Ctx, m.Tick)
	}
	return len(m.neighbors.seeds()) > 0, nil
}

// rejoin asks to join the cluster that expects this empty server. found is false if no member answers.
func (m *Manager) rejoin() (found bool, err error) {
	answers := m.Client.Survey(m.neighbors.seeds())
	if found = slices.ContainsFunc(answers, local.Answer.IsMember); found {
		err = m.requestJoin(answers)
	} else {
		err = fmt.Errorf("its controllers are unreachable%s", listUnreachable(answers))
	}
	if err == nil {
		return true, nil
	}
	remedy := "stop those controllers"
	if _, err := os.Stat(m.PeersFile); err == nil {
		remedy += ", delete " + m.PeersFile
	}
	return found, fmt.Errorf("this controller has an empty store and waits to rejoin the existing cluster %q: %w. "+
		"To start a new cluster instead, %s and restart this one", m.Client.ClusterName, err, remedy)
}

// rememberPeers keeps the other members' addresses in PeersFile for as long as the configuration lacks them.
func (m *Manager) rememberPeers() error {
	servers := m.Committed.Get().Servers
	if m.PeersFile == "" || len(servers) == 0 {
		return nil
	}
	var text string
	for _, s := range servers {
		if m.Client.BootstrapsAlone && identity.NameOf(string(s.ID)) != m.Client.Name {
			text += raftstate.AddressOf(s) + "\n"
		}
	}
	stored, _ := os.ReadFile(m.PeersFile) // an unreadable file is replaced
	switch text {
	case string(stored):
		return nil
	case "":
		return os.Remove(m.PeersFile)
	}
	return datadir.WriteFile(m.PeersFile, []byte(text))
}

// Warnings describes second clusters, and the members that could form one after losing their data.
func (m *Manager) Warnings(servers raftstate.Configuration) []string {
	warnings := m.neighbors.warnings()
	if len(servers.Servers) < 2 || m.Client.Stream == nil {
		return warnings
	}
	for _, s := range servers.Servers {
		id := string(s.ID)
		if (id == m.Server.ID && m.Client.BootstrapsAlone) || m.Client.Stream.Peers.Profile(id).BootstrapsAlone {
			warnings = append(warnings, fmt.Sprintf("risk of split brain: controller %s has no raft.peers and could form a second "+
				"cluster if it lost its data directory; list all controllers in its raft.peers and restart it", identity.NameOf(id)))
		}
	}
	return warnings
}
