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

// Removal tracks whether this server has been removed from its cluster.
type Removal struct {
	Server           *local.Server
	Committed        *raftstate.Committed
	Logger           hclog.Logger
	HeartbeatTimeout time.Duration
	Done             chan struct{} // closed at the first removal

	mu sync.Mutex
	at uint64 // guarded by mu; the index of the configuration without this server, 0 for none
}

// record stores the index of a configuration without this server, and reports whether it is the first.
func (m *Removal) record(index uint64) (first bool) {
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

func (m *Removal) index() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at
}

// Observe checks another server's configuration. A server that is cut off never receives the entry that removes it.
func (m *Removal) Observe(cluster string, list *transport.Members) {
	id := m.Server.Identity.Get()
	if list == nil || cluster == "" || cluster != id.Cluster || m.Server.Raft.Load() == nil {
		return
	}
	if list.Index < max(id.InvitedAt, m.Committed.Get().Index) || slices.Contains(list.Servers, id.ServerID()) {
		return
	}
	m.report(list.Index)
}

// Check looks for a removal in the committed configuration. It ignores one while a leader replicates to this server,
// which may be replaying configurations from before it was added, or added again.
func (m *Removal) Check(r *raft.Raft) {
	conf, id := m.Committed.Get(), m.Server.Identity.Get()
	if conf.Index == 0 || conf.Index < id.InvitedAt || m.isFollowing(r) {
		return
	}
	if _, found := conf.Find(id.ServerID()); !found {
		m.report(conf.Index)
	}
}

func (m *Removal) report(index uint64) {
	if m.record(index) {
		m.Logger.Warn("this controller was removed from its cluster: its store is kept but no longer used",
			"server", m.Server.ID, "cluster_id", m.Server.ClusterID(), "index", index)
	}
}

// IsRemoved reports whether this server knows that it is no longer a member.
func (m *Removal) IsRemoved() bool {
	at := m.index()
	if at == 0 || m.Server.Identity.Get().InvitedAt > at { // invited again
		return false
	}
	conf := m.Committed.Get()
	_, found := conf.Find(m.Server.ID)
	return !found || conf.Index <= at
}

// isFollowing reports whether a leader has contacted this server recently.
func (m *Removal) isFollowing(r *raft.Raft) bool {
	leader, _ := r.LeaderWithID()
	return leader != "" && r.State() != raft.Leader && time.Since(r.LastContact()) < 3*m.HeartbeatTimeout
}

// ObserveReply removes this server if a recovery or a rebuild has replaced its cluster, so that only one of the two serves.
// Only a reply from a configured address and name counts: a drill on other machines replaces nothing.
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
	if m.record(math.MaxUint64) {
		m.Logger.Error("the cluster was recovered without this controller: move its data directory away and restart it to rejoin with an empty store",
			"server", m.Server.ID, "cluster_id", id.Cluster, "recovered_as", a.Cluster, "by", a.ServerID, "addr", address)
	}
}
