package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// How a cluster forms, once. Every store begins empty, and an empty store takes part in
// nothing. When all listed servers are reachable, all are empty and all have the same
// list, the one with the lowest address proposes a cluster with a random ID: it asks
// each other server to prepare, which puts the proposal on that server's disk, and when
// all have, writes the first log entry to its own. That write is the commitment. The
// others join on the first Raft connection of the cluster they prepared for, or by
// invitation like any later server; see join.go.
//
// A crash before the commitment leaves empty stores, some of them prepared, and the next
// proposal replaces what was prepared. After it the proposer has state, so nobody forms
// another cluster beside it: a server that finds state elsewhere asks to be let in.

// formation is the search of an empty server for its first cluster.
type formation struct {
	member *Member
	logged string // the last wait that was logged; only run
}

func newFormation(m *Member) *formation { return &formation{member: m} }

// run looks at the peers until the store belongs to a cluster or ctx is done.
func (f *formation) run(ctx context.Context) {
	m := f.member
	for ctx.Err() == nil && m.server.Identity.Get().Cluster == "" && !m.server.Failure.Failed() {
		if waits := f.attempt(); waits != nil {
			f.wait(waits.Error())
		}
		retry.Sleep(ctx, m.cfg.Timing.Poll)
	}
	m.server.WaitsFor.Store(new(""))
}

// wait notes for whom the member waits, and logs it when that changes.
func (f *formation) wait(reason string) {
	f.member.server.WaitsFor.Store(&reason)
	if reason == f.logged {
		return
	}
	f.logged = reason
	f.member.logger.Warn("waiting to form or join a cluster", "reason", reason)
}

// attempt looks at every peer. If one belongs to a cluster it asks to be let in there;
// if all are empty it proposes a cluster if that is this server's turn. The error says
// what is missing.
func (f *formation) attempt() error {
	m := f.member
	found := m.client.Survey(m.cfg.Peers)
	if slices.ContainsFunc(found, local.Answer.IsMember) {
		return m.requestJoin(found)
	}
	if m.cfg.JoinOnly {
		return fmt.Errorf("raft.join_only is set, and no member of an existing cluster is reachable%s", missing(found))
	}
	if expected, err := m.rejoin(); expected || m.cfg.single() {
		return err
	}
	servers, err := f.founders(found)
	if err != nil {
		return err
	}
	if lowest := servers[0]; lowest.ID != m.ServerID() {
		return fmt.Errorf("all controllers are reachable and empty: waiting for %s at %s to bootstrap the cluster",
			identity.NameOf(lowest.ID), lowest.Address)
	}
	return f.propose(servers)
}

// founders returns all servers in the order of their addresses, if they are ready to
// form a cluster.
func (f *formation) founders(found []local.Answer) ([]identity.Server, error) {
	m := f.member
	servers := []identity.Server{{ID: m.ServerID(), Address: m.cfg.Advertise}}
	alias := ""
	for _, s := range found {
		if s.Err == nil && m.client.IsSelf(s.Reply) {
			alias = s.Target
			continue
		}
		if s.Err != nil {
			continue
		}
		if err := m.agrees(s.Target, s.Reply); err != nil {
			return nil, err
		}
		if known := (identity.Server{ID: s.ServerID, Address: s.Address}); !slices.Contains(servers, known) {
			servers = append(servers, known)
		}
	}
	if absent := missing(found); absent != "" {
		return nil, fmt.Errorf("peers are unreachable%s", absent)
	}
	slices.SortFunc(servers, func(a, b identity.Server) int { return strings.Compare(a.Address, b.Address) })
	return servers, f.checkServers(servers, alias)
}

// checkServers refuses a list that does not name each server once. alias is another
// address of this server in it, "" for none.
func (f *formation) checkServers(servers []identity.Server, alias string) error {
	seen := make(map[string]string)
	for _, s := range servers {
		for _, key := range []string{s.Address, identity.NameOf(s.ID)} {
			if other, dup := seen[key]; dup && other != s.ID {
				return fmt.Errorf("controllers %s and %s share the name or address %s", other, s.ID, key)
			}
			seen[key] = s.ID
		}
	}
	cfg := f.member.cfg
	expect := cfg.BootstrapExpect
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

// agrees refuses to form a cluster with a peer that has one or wants another.
func (m *Member) agrees(address string, peer transport.Reply) error {
	self := m.ServerID()
	switch {
	case peer.ServerID == self:
		return fmt.Errorf("%s has a copy of this controller's store (%s): empty one of the two data directories", address, self)
	case peer.Ready == ReadySplitBrain:
		return fmt.Errorf("%s (%s) has left service after a split brain: add a member of the real cluster to raft.peers", peer.ServerID, address)
	case peer.ClusterName != m.cfg.Cluster:
		return fmt.Errorf("%s (%s) is configured for cluster %q, this controller for %q", peer.ServerID, address, peer.ClusterName, m.cfg.Cluster)
	case !slices.Equal(peer.Peers, m.cfg.Peers) && !slices.Equal(including(peer.Peers, peer.Address), including(m.cfg.Peers, m.cfg.Advertise)):
		return fmt.Errorf("%s (%s) lists the peers %v, this controller %v: they must be the same", peer.ServerID, address, peer.Peers, m.cfg.Peers)
	}
	return nil
}

// including returns a list of peers that names the server itself too.
func including(peers []string, self string) []string {
	return slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(peers), self))))
}

// propose forms the cluster.
func (f *formation) propose(servers []identity.Server) error {
	m := f.member
	p := &identity.Proposal{Cluster: identity.RandomID(), Proposer: m.ServerID(), Servers: servers}
	for _, s := range servers {
		if s.ID == m.ServerID() {
			continue
		}
		h := m.client.Hello(s.Address)
		h.TargetID, h.Propose = s.ID, p
		if _, err := m.stream.Call(s.Address, transport.PurposePrepare, h); err != nil {
			return fmt.Errorf("prepare %s: %w", identity.NameOf(s.ID), err)
		}
	}
	if err := m.found(p); errors.Is(err, errHasCluster) {
		return err // invited by another meanwhile
	} else if err != nil {
		m.server.Failure.Fail(DeathStart, err, time.Now())
		return err
	}
	return m.takePart()
}

var errHasCluster = errors.New("this controller already belongs to a cluster")

// alone is the cluster of this server only.
func (m *Member) alone() *identity.Proposal {
	self := identity.Server{ID: m.ServerID(), Address: m.cfg.Advertise}
	return &identity.Proposal{Cluster: identity.RandomID(), Proposer: self.ID, Servers: []identity.Server{self}}
}

// found makes this server the first of the proposed cluster.
func (m *Member) found(p *identity.Proposal) error {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id := m.server.Identity.Get()
	if id.Cluster != "" {
		return fmt.Errorf("bootstrap cluster %s: %w: %s", p.Cluster, errHasCluster, id.Cluster)
	}
	id.Cluster, id.Pending = p.Cluster, nil
	entries, err := m.firstEntries(p.Configuration())
	if err != nil {
		return err
	}
	if err := m.server.Identity.Bootstrap(id, entries); err != nil {
		return err
	}
	m.logger.Info("formed cluster", "cluster_id", p.Cluster, "servers", len(p.Servers))
	return nil
}

// prepare puts another server's proposal on disk.
func (m *Member) prepare(h transport.Hello) error {
	p := h.Propose
	if err := m.checkProposal(h); err != nil {
		return err
	}
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id := m.server.Identity.Get()
	if id.Cluster != "" {
		return fmt.Errorf("controller %s already belongs to cluster %s", id.ServerID(), id.Cluster)
	}
	id.Pending = p
	if err := m.server.Identity.Save(id); err != nil {
		m.server.Failure.Fail(DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	m.logger.Info("prepared for cluster", "cluster_id", p.Cluster, "proposer", p.Proposer)
	return nil
}

// checkProposal refuses what no server that follows the rules would propose.
func (m *Member) checkProposal(h transport.Hello) error {
	p, self := h.Propose, m.ServerID()
	switch {
	case p == nil || p.Cluster == "" || len(p.Cluster) > identity.MaxClusterIDBytes:
		return errors.New("no cluster is proposed")
	case h.ClusterName != m.cfg.Cluster:
		return fmt.Errorf("proposal is for cluster %q, controller %s is configured for %q", h.ClusterName, self, m.cfg.Cluster)
	case h.TargetID != self || !p.Includes(self):
		return fmt.Errorf("this is controller %s, not %s", self, h.TargetID)
	case p.Proposer != h.SenderID || !p.Includes(h.SenderID):
		return fmt.Errorf("controller %s sent a proposal on behalf of %s", h.SenderID, p.Proposer)
	case len(p.Servers) != m.cfg.BootstrapExpect:
		return core.Errorf(core.Conflict, "proposal has %d controllers, controller %s expects %d", len(p.Servers), self, m.cfg.BootstrapExpect)
	}
	return nil
}

// adopt joins the cluster that this store was prepared for.
func (m *Member) adopt(h transport.Hello) error {
	m.server.Identity.Lock()
	defer m.server.Identity.Unlock()
	id := m.server.Identity.Get()
	if id.Cluster != "" {
		return nil
	}
	if id.Pending == nil || id.Pending.Cluster != h.Cluster || !id.Pending.Includes(h.SenderID) {
		return fmt.Errorf("controller %s belongs to no cluster and was not prepared for %s of controller %s: it does not vote or accept entries",
			id.ServerID(), h.Cluster, h.SenderID)
	}
	id.Cluster, id.Pending = h.Cluster, nil
	if err := m.server.Identity.Save(id); err != nil {
		m.server.Failure.Fail(DeathStableStore, fmt.Errorf("write identity: %w", err), time.Now())
		return err
	}
	m.logger.Info("joined cluster", "cluster_id", id.Cluster, "leader", h.SenderID)
	return nil
}

// missing lists the addresses without an answer, "" if there are none.
func missing(found []local.Answer) string {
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

// firstEntries is what the log of a new cluster begins with: its servers and its level.
func (m *Member) firstEntries(servers raft.Configuration) ([]*raft.Log, error) {
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)}}
	common := m.client.CommonLevel(servers.Servers)
	if common <= 1 {
		return entries, nil
	}
	data, err := proto.Marshal(&wire.Entry{TimeUnixNano: m.cfg.Now().UnixNano(), FeatureLevel: common})
	return append(entries, &raft.Log{Index: 2, Term: 1, Type: raft.LogCommand, Data: data}), err
}
