package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// removal is the news that this server is no longer a member.
type removal struct {
	mu   sync.Mutex
	at   uint64        // guarded by mu; the index of the roster without this server, 0 for none
	news chan struct{} // closed at the first removal
}

func newRemoval() *removal { return &removal{news: make(chan struct{})} }

// learn notes a committed configuration without this server.
func (r *removal) learn(index uint64) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if index <= r.at {
		return false
	}
	r.at = index
	select {
	case <-r.news:
		return false
	default:
		close(r.news)
		return true
	}
}

// index returns the index of the newest known roster without this server.
func (r *removal) index() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.at
}

// Removed returns a channel that closes when this server has learnt that it is no longer
// a member: its own log says so in a committed entry, or another member does of which
// the configuration is newer. A server that is added again later works, but the channel
// stays closed.
func (m *Member) Removed() <-chan struct{} { return m.removal.news }

// hear takes another server's word for who the members are. A server that is cut off
// while it is removed never gets the entry that says so.
func (m *Member) hear(cluster string, list *transport.Members) {
	id := m.server.Identity.Get()
	if list == nil || cluster == "" || cluster != id.Cluster || m.server.Raft.Load() == nil {
		return
	}
	if list.Index < max(id.InvitedAt, m.committed.Get().Index) || slices.Contains(list.Servers, id.ServerID()) {
		return
	}
	m.wasRemoved(list.Index)
}

// lookForRemoval reads the removal off this server's own log. A server that is catching
// up passes configurations from before it was a member, and may pass its own removal on
// the way to where it was added again: then a leader goes on talking to it.
func (m *Member) lookForRemoval(r *raft.Raft) {
	now, id := m.committed.Get(), m.server.Identity.Get()
	if now.Index == 0 || now.Index < id.InvitedAt || m.isFollowing(r) {
		return
	}
	if _, found := now.Find(id.ServerID()); !found {
		m.wasRemoved(now.Index)
	}
}

func (m *Member) wasRemoved(index uint64) {
	if m.removal.learn(index) {
		m.logger.Warn("this controller was removed from its cluster: its store is kept but no longer used",
			"server", m.ServerID(), "cluster_id", m.ClusterID(), "index", index)
	}
}

// isRemoved reports whether this server is not a member any more, as far as it knows.
func (m *Member) isRemoved() bool {
	at := m.removal.index()
	if at == 0 || m.server.Identity.Get().InvitedAt > at { // invited again
		return false
	}
	now := m.committed.Get()
	_, found := now.Find(m.ServerID())
	return !found || now.Index <= at
}

// isFollowing reports whether a leader was heard of lately.
func (m *Member) isFollowing(r *raft.Raft) bool {
	leader, _ := r.LeaderWithID()
	return leader != "" && r.State() != raft.Leader && time.Since(r.LastContact()) < 3*m.cfg.Timing.Heartbeat
}
