package membership

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// Removal is the news that this server is no longer a member.
type Removal struct {
	Server           *local.Server
	Committed        *raftstate.Committed
	Logger           hclog.Logger
	HeartbeatTimeout time.Duration
	Done             chan struct{} // closed at the first removal

	mu sync.Mutex
	at uint64 // guarded by mu; the index of the configuration without this server, 0 for none
}

// learn notes a committed configuration without this server.
func (m *Removal) learn(index uint64) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if index <= m.at {
		return false
	}
	m.at = index
	select {
	case <-m.Done:
		return false
	default:
		close(m.Done)
		return true
	}
}

// index returns the index of the newest known roster without this server.
func (m *Removal) index() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at
}

// Observe takes another server's word for who the members are. A server that is cut off
// while it is removed never gets the entry that says so.
func (m *Removal) Observe(cluster string, list *transport.Members) {
	id := m.Server.Identity.Get()
	if list == nil || cluster == "" || cluster != id.Cluster || m.Server.Raft.Load() == nil {
		return
	}
	if list.Index < max(id.InvitedAt, m.Committed.Get().Index) || slices.Contains(list.Servers, id.ServerID()) {
		return
	}
	m.wasRemoved(list.Index)
}

// Check reads the removal off this server's own log. A server that is catching
// up passes configurations from before it was a member, and may pass its own removal on
// the way to where it was added again: then a leader goes on talking to it.
func (m *Removal) Check(r *raft.Raft) {
	now, id := m.Committed.Get(), m.Server.Identity.Get()
	if now.Index == 0 || now.Index < id.InvitedAt || m.isFollowing(r) {
		return
	}
	if _, found := now.Find(id.ServerID()); !found {
		m.wasRemoved(now.Index)
	}
}

func (m *Removal) wasRemoved(index uint64) {
	if m.learn(index) {
		m.Logger.Warn("this controller was removed from its cluster: its store is kept but no longer used",
			"server", m.Server.ID, "cluster_id", m.Server.ClusterID(), "index", index)
	}
}

// IsRemoved reports whether this server is not a member any more, as far as it knows.
func (m *Removal) IsRemoved() bool {
	at := m.index()
	if at == 0 || m.Server.Identity.Get().InvitedAt > at { // invited again
		return false
	}
	now := m.Committed.Get()
	_, found := now.Find(m.Server.ID)
	return !found || now.Index <= at
}

// isFollowing reports whether a leader was heard of lately.
func (m *Removal) isFollowing(r *raft.Raft) bool {
	leader, _ := r.LeaderWithID()
	return leader != "" && r.State() != raft.Leader && time.Since(r.LastContact()) < 3*m.HeartbeatTimeout
}

// A cluster that lost its majority can be recovered from one of its servers (recover.go).
// What comes of it is another cluster, with another ID, that took the place of the old one.
// Servers of the old one may come back. They are told so when they connect, and a server
// that dials one of its own cluster and finds it in a cluster that replaced its own takes
// itself out: there must not be two clusters, and an operator said which it is to be.

// ObserveReply takes the word of a server at an address of this cluster, under the name that the
// configuration has there, that its cluster took the place of this one. Nobody else's
// counts: a copy of the data that is recovered elsewhere, to try something, is no
// replacement.
func (m *Removal) ObserveReply(address string, a transport.Reply) {
	r, id := m.Server.Raft.Load(), m.Server.Identity.Get()
	if r == nil || id.Cluster == "" || !slices.Contains(a.RecoveredFrom, id.Cluster) {
		return
	}
	isOurs := func(s raft.Server) bool {
		return raftstate.AddressOf(s) == address && identity.NameOf(string(s.ID)) == identity.NameOf(a.ServerID)
	}
	if !slices.ContainsFunc(raftstate.Latest(r).Servers, isOurs) {
		return
	}
	if m.learn(math.MaxUint64) {
		m.Logger.Error("the cluster was recovered without this controller: move its data directory away and restart it to rejoin with an empty store",
			"server", m.Server.ID, "cluster_id", id.Cluster, "recovered_as", a.Cluster, "by", a.ServerID, "addr", address)
	}
}
