// Package bootstrap forms a cluster from empty servers, joins an existing one, and prevents and detects split brain.
// The leader's side of a join is in package membership.
package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// A cluster forms when all listed servers are reachable and empty, and have the same list. The one with the lowest
// address proposes a random cluster ID. Every other server persists the proposal, and then the proposer commits it by
// writing the first log entry. The others join on the first Raft connection of that cluster, or by invitation.
//
// After a crash before the commit, all stores are still empty, and the next proposal replaces the old one. After the
// commit the proposer has state, so the others join it instead of forming a second cluster.

// Config configures a Manager.
type Config struct {
	Server    *local.Server
	Client    *local.Client
	Committed *raftstate.Committed
	Logger    hclog.Logger

	// See consensus.Config.
	DataDir, PeersFile                string
	BootstrapExpect                   int
	JoinOnly                          bool
	FoundingDelay, PollInterval, Tick time.Duration
	Now                               func() time.Time

	StartRaft      func() error // does nothing if Raft runs
	IsRemoved      func() bool
	ObserveMembers func(cluster string, list *transport.Members) // may conclude that this server was removed
}

// Manager gives an empty store its cluster, and keeps a second cluster from serving beside it.
type Manager struct {
	Config
	neighbors *neighbors
}

// New returns a manager.
func New(cfg Config) *Manager { return &Manager{Config: cfg, neighbors: newNeighbors()} }

// Start is called for an empty store. If the server has no peers and no cluster expects it, it forms a cluster alone and
// starts Raft. Otherwise the search for a cluster continues in the background.
func (m *Manager) Start() error {
	joins := !m.Client.BootstrapsAlone
	if !joins {
		var err error
		if joins, err = m.expectedElsewhere(); err != nil {
			return err
		}
	}
	if joins {
		m.Server.Tasks.Go(func() { m.run(m.Server.Ctx) })
		return nil
	}
	if err := m.initialize(m.soleProposal()); err != nil {
		return err
	}
	return m.StartRaft()
}

// run polls the peers until the store belongs to a cluster or ctx is done. It logs the reason to wait when that changes.
func (m *Manager) run(ctx context.Context) {
	var logged string
	for ctx.Err() == nil && m.Server.ClusterID() == "" && !m.Server.Failure.Failed() {
		if err := m.attempt(); err != nil {
			reason := err.Error()
			m.Server.WaitsFor.Store(&reason)
			if reason != logged {
				logged = reason
				m.Logger.Warn("waiting to form or join a cluster", "reason", reason)
			}
		}
		retry.Sleep(ctx, m.PollInterval)
	}
	m.Server.WaitsFor.Store(new(""))
}

// attempt joins a peer's cluster, or proposes one if all peers are empty. The error is the reason to wait.
func (m *Manager) attempt() error {
	found := m.Client.Survey(m.Client.Peers)
	if slices.ContainsFunc(found, local.Answer.IsMember) {
		return m.requestJoin(found)
	}
	if m.JoinOnly {
		return fmt.Errorf("raft.join_only is set, and no member of an existing cluster is reachable%s", listUnreachable(found))
	}
	if expected, err := m.rejoin(); expected || m.Client.BootstrapsAlone {
		return err
	}
	servers, err := m.founders(found)
	if err != nil {
		return err
	}
	if lowest := servers[0]; lowest.ID != m.Server.ID {
		return fmt.Errorf("all controllers are reachable and empty: waiting for %s at %s to bootstrap the cluster",
			identity.NameOf(lowest.ID), lowest.Address)
	}
	return m.propose(servers)
}

// founders returns all servers sorted by address, if they are ready to form a cluster.
func (m *Manager) founders(found []local.Answer) ([]identity.Server, error) {
	servers := []identity.Server{{ID: m.Server.ID, Address: m.Client.Advertise}}
	alias := ""
	for _, s := range found {
		if s.Err == nil && m.Client.IsSelf(s.Reply) {
			alias = s.Target
			continue
		}
		if s.Err != nil {
			continue
		}
		if err := m.checkPeer(s.Target, s.Reply); err != nil {
			return nil, err
		}
		if known := (identity.Server{ID: s.ServerID, Address: s.Address}); !slices.Contains(servers, known) {
			servers = append(servers, known)
		}
	}
	if absent := listUnreachable(found); absent != "" {
		return nil, fmt.Errorf("peers are unreachable%s", absent)
	}
	slices.SortFunc(servers, func(a, b identity.Server) int { return strings.Compare(a.Address, b.Address) })
	return servers, m.checkServers(servers, alias)
}

// checkServers refuses a list that does not name each server once. alias is a second address of this server, or "".
func (m *Manager) checkServers(servers []identity.Server, alias string) error {
	seen := make(map[string]string)
	for _, s := range servers {
		for _, key := range []string{s.Address, identity.NameOf(s.ID)} {
			if other, dup := seen[key]; dup && other != s.ID {
				return fmt.Errorf("controllers %s and %s share the name or address %s", other, s.ID, key)
			}
			seen[key] = s.ID
		}
	}
	cfg, expect := m.Client, m.BootstrapExpect
	switch {
	case len(servers) == expect:
		return nil
	case alias != "" && slices.Contains(cfg.Peers, cfg.Advertise):
		return fmt.Errorf("raft.peers lists this controller twice, as %s and as %s: list it once", cfg.Advertise, alias)
	case alias != "":
		return fmt.Errorf("%s is this controller, which advertises %s: set raft.advertise to its address in raft.peers", alias, cfg.Advertise)
	default:
		return fmt.Errorf("the peers are %d controllers, but bootstrap_expect is %d: list each controller once, including this one", len(servers), expect)
	}
}

// checkPeer refuses a peer that is a clone, is fenced or has another configuration.
func (m *Manager) checkPeer(address string, peer transport.Reply) error {
	self := m.Server.ID
	switch {
	case peer.ServerID == self:
		return fmt.Errorf("%s has a copy of this controller's store (%s): empty one of the two data directories", address, self)
	case peer.Ready == local.ReadySplitBrain:
		return fmt.Errorf("%s (%s) has left service after a split brain: add a member of the real cluster to raft.peers", peer.ServerID, address)
	case peer.ClusterName != m.Client.ClusterName:
		return fmt.Errorf("%s (%s) is configured for cluster %q, this controller for %q", peer.ServerID, address, peer.ClusterName, m.Client.ClusterName)
	case !slices.Equal(peer.Peers, m.Client.Peers) && !slices.Equal(Including(peer.Peers, peer.Address), Including(m.Client.Peers, m.Client.Advertise)):
		return fmt.Errorf("%s (%s) lists the peers %v, this controller %v: they must be the same", peer.ServerID, address, peer.Peers, m.Client.Peers)
	}
	return nil
}

// Including returns the sorted peers with self among them.
func Including(peers []string, self string) []string {
	return slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(peers), self))))
}

// propose forms the cluster.
func (m *Manager) propose(servers []identity.Server) error {
	p := &identity.Proposal{Cluster: identity.RandomID(), Proposer: m.Server.ID, Servers: servers}
	for _, s := range servers {
		if s.ID == m.Server.ID {
			continue
		}
		h := m.Client.Hello(s.Address)
		h.TargetID, h.Propose = s.ID, p
		if _, err := m.Client.Stream.Call(s.Address, transport.PurposePrepare, h); err != nil {
			return fmt.Errorf("prepare %s: %w", identity.NameOf(s.ID), err)
		}
	}
	if err := m.initialize(p); errors.Is(err, errHasCluster) {
		return err // another cluster has invited this server
	} else if err != nil {
		m.Server.Failure.Fail(failstop.DeathStart, err, time.Now())
		return err
	}
	return m.startOrFail()
}

var errHasCluster = errors.New("this controller already belongs to a cluster")

// soleProposal returns a cluster of only this server.
func (m *Manager) soleProposal() *identity.Proposal {
	self := identity.Server{ID: m.Server.ID, Address: m.Client.Advertise}
	return &identity.Proposal{Cluster: identity.RandomID(), Proposer: self.ID, Servers: []identity.Server{self}}
}

// initialize commits a proposal by writing the cluster's first log entries.
func (m *Manager) initialize(p *identity.Proposal) error {
	m.Server.Identity.Lock()
	defer m.Server.Identity.Unlock()
	id := m.Server.Identity.Get()
	if id.Cluster != "" {
		return fmt.Errorf("bootstrap cluster %s: %w: %s", p.Cluster, errHasCluster, id.Cluster)
	}
	id.Cluster, id.Pending = p.Cluster, nil
	entries, err := m.firstEntries(p.Configuration())
	if err != nil {
		return err
	}
	if err := m.Server.Identity.Bootstrap(id, entries); err != nil {
		return err
	}
	m.Logger.Info("formed cluster", "cluster_id", p.Cluster, "servers", len(p.Servers))
	return nil
}

// HandlePrepare persists another server's proposal.
func (m *Manager) HandlePrepare(h transport.Hello) error {
	p := h.Propose
	if err := m.checkProposal(h); err != nil {
		return err
	}
	m.Server.Identity.Lock()
	defer m.Server.Identity.Unlock()
	id := m.Server.Identity.Get()
	if id.Cluster != "" {
		return fmt.Errorf("controller %s already belongs to cluster %s", id.ServerID(), id.Cluster)
	}
	id.Pending = p
	if err := m.Server.Identity.Save(id); err != nil {
		m.Server.Failure.Fail(failstop.DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	m.Logger.Info("prepared for cluster", "cluster_id", p.Cluster, "proposer", p.Proposer)
	return nil
}

func (m *Manager) checkProposal(h transport.Hello) error {
	p, self := h.Propose, m.Server.ID
	switch {
	case p == nil || p.Cluster == "" || len(p.Cluster) > identity.MaxClusterIDBytes:
		return errors.New("no cluster is proposed")
	case h.ClusterName != m.Client.ClusterName:
		return fmt.Errorf("proposal is for cluster %q, controller %s is configured for %q", h.ClusterName, self, m.Client.ClusterName)
	case h.TargetID != self || !p.Includes(self):
		return fmt.Errorf("this is controller %s, not %s", self, h.TargetID)
	case p.Proposer != h.SenderID || !p.Includes(h.SenderID):
		return fmt.Errorf("controller %s sent a proposal on behalf of %s", h.SenderID, p.Proposer)
	case len(p.Servers) != m.BootstrapExpect:
		return core.Errorf(core.Conflict, "proposal has %d controllers, controller %s expects %d", len(p.Servers), self, m.BootstrapExpect)
	}
	return nil
}

// joinPrepared joins the cluster that this store was prepared for.
func (m *Manager) joinPrepared(h transport.Hello) error {
	m.Server.Identity.Lock()
	defer m.Server.Identity.Unlock()
	id := m.Server.Identity.Get()
	if id.Cluster != "" {
		return nil
	}
	if id.Pending == nil || id.Pending.Cluster != h.Cluster || !id.Pending.Includes(h.SenderID) {
		return fmt.Errorf("controller %s belongs to no cluster and was not prepared for %s of controller %s: it does not vote or accept entries",
			id.ServerID(), h.Cluster, h.SenderID)
	}
	id.Cluster, id.Pending = h.Cluster, nil
	if err := m.Server.Identity.Save(id); err != nil {
		m.Server.Failure.Fail(failstop.DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	m.Logger.Info("joined cluster", "cluster_id", id.Cluster, "leader", h.SenderID)
	return nil
}

// listUnreachable describes the addresses that did not answer, or returns "".
func listUnreachable(found []local.Answer) string {
	var list []string
	for _, s := range found {
		if s.Err != nil {
			list = append(list, fmt.Sprintf("%s (%v)", s.Target, s.Err))
		}
	}
	if len(list) == 0 {
		return ""
	}
	return ": " + strings.Join(list, ", ")
}

// firstEntries returns the log of a new cluster: its configuration and its feature level.
func (m *Manager) firstEntries(servers raft.Configuration) ([]*raft.Log, error) {
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)}}
	common := m.Client.CommonLevel(servers.Servers)
	if common <= 1 {
		return entries, nil
	}
	data, err := proto.Marshal(&wire.Entry{TimeUnixNano: m.Now().UnixNano(), FeatureLevel: common})
	return append(entries, &raft.Log{Index: 2, Term: 1, Type: raft.LogCommand, Data: data}), err
}
