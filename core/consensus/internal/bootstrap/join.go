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

// How a server comes into a cluster that exists. It asks: an empty server asks the
// leader that its peers name, or an operator tells the leader where it waits. The leader
// dials the server back at the address that it claims, makes it a non-voter, and invites
// it: the invitation names the cluster, and the server puts that on disk before its Raft
// runs. It gets a vote once it has been caught up and stable for a while; see tenure.go.
//
// Every step may be lost. A server that has not got its invitation asks again, and a
// leader that finds a server of its configuration without a cluster invites it again.

// requestJoin asks the leader of the cluster that was found to take this server in.
func (m *Manager) requestJoin(found []local.Answer) error {
	var cluster, leader string
	var seen []string
	for _, s := range found {
		switch {
		case !s.IsMember() || m.Client.IsSelf(s.Reply):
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

// HandleInvitation joins the cluster that invites this server, on disk first.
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
	if err := m.accept(h); err != nil {
		return err
	}
	return m.takePart()
}

func (m *Manager) accept(h transport.Hello) error {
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

// HandleRaft lets a server of the same cluster in that means exactly this one. A store
// that was prepared for the sender's cluster joins it now, on disk first.
func (m *Manager) HandleRaft(h transport.Hello) error {
	self := m.Server.ID
	if h.Cluster == "" {
		return fmt.Errorf("controller %s belongs to no cluster and cannot take part in Raft", h.SenderID)
	}
	if err := m.Client.RefuseReplaced(h); err != nil {
		return err
	}
	if h.TargetID == self && m.Server.Identity.Get().Cluster == "" {
		if err := m.adopt(h); err != nil {
			return err
		}
	}
	if cluster := m.Server.Identity.Get().Cluster; cluster != "" && h.Cluster != cluster {
		return fmt.Errorf("cluster ID mismatch: controller %s belongs to cluster %s, this is controller %s of cluster %s", h.SenderID, h.Cluster, self, cluster)
	}
	if h.TargetID != self {
		return fmt.Errorf("server ID mismatch: this is controller %s, not %s, which has lost its data directory or changed its address", self, h.TargetID)
	}
	m.ObserveMembers(h.Cluster, h.Members) // raft's leader goes on for a while with who was removed
	return m.takePart()
}

// takePart starts raft on a store that has just got its cluster; else it runs already.
func (m *Manager) takePart() error {
	if err := m.StartRaft(); err != nil {
		m.Server.Failure.Fail(failstop.DeathStart, err, time.Now())
		return err
	}
	return nil
}

// An empty server without peers is either the first of a new cluster or a founder that has lost its store. It
// forms a cluster only without evidence of the latter: no cluster of its name calls it, and it has no PeersFile.

// expectedElsewhere listens for the calls of an existing cluster, and reports whether there is one to join.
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

// rejoin asks the cluster that expects this empty server to take it in. found is false if no member answers.
func (m *Manager) rejoin() (found bool, err error) {
	answers := m.Client.Survey(m.neighbors.seeds())
	if found = slices.ContainsFunc(answers, local.Answer.IsMember); found {
		err = m.requestJoin(answers)
	} else {
		err = fmt.Errorf("its controllers are unreachable%s", missing(answers))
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

// Warnings names the members that could form a second cluster after losing their data.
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
