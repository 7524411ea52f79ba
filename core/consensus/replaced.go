package consensus

import (
	"math"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// A cluster that lost its majority can be recovered from one of its servers (recover.go).
// What comes of it is another cluster, with another ID, that took the place of the old one.
// Servers of the old one may come back. They are told so when they connect, and a server
// that dials one of its own cluster and finds it in a cluster that replaced its own takes
// itself out: there must not be two clusters, and an operator said which it is to be.

// met takes the word of a server at an address of this cluster, under the name that the
// configuration has there, that its cluster took the place of this one. Nobody else's
// counts: a copy of the data that is recovered elsewhere, to try something, is no
// replacement.
func (m *Member) met(address string, a transport.Reply) {
	r, id := m.server.Raft.Load(), m.server.Identity.Get()
	if r == nil || id.Cluster == "" || !slices.Contains(a.RecoveredFrom, id.Cluster) {
		return
	}
	isOurs := func(s raft.Server) bool {
		return raftstate.AddressOf(s) == address && identity.NameOf(string(s.ID)) == identity.NameOf(a.ServerID)
	}
	if !slices.ContainsFunc(raftstate.Latest(r).Servers, isOurs) {
		return
	}
	if m.removal.learn(math.MaxUint64) {
		m.logger.Error("the cluster was recovered without this controller: move its data directory away and restart it to rejoin with an empty store",
			"server", m.ServerID(), "cluster_id", id.Cluster, "recovered_as", a.Cluster, "by", a.ServerID, "addr", address)
	}
}
