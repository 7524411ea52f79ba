package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// awaitReachable delays the error of a replication request until the server answers a heartbeat again, or this
// member stops replicating to it. raft doubles its pause after every error, up to 10 s, and does not cut it
// short when the server returns: a returning voter that completes the quorum would stall commits that long.
// A refused heartbeat ends the wait too, because raft notices a higher term only in replication.
func (m *Member) awaitReachable(id raft.ServerID, term uint64) {
	for failed := time.Now(); m.server.Ctx.Err() == nil && !m.server.Failure.Failed(); retry.Sleep(m.server.Ctx, m.cfg.inject.tick) {
		r := m.server.Raft.Load()
		if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term || !raftstate.IsListed(r, string(id)) ||
			m.contacts.Get(string(id)).Reached.After(failed) {
			return
		}
	}
}
