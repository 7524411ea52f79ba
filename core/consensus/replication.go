package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/internal/retry"
)

// isHeartbeat tells raft's heartbeats from its replication requests. They come from separate goroutines, so a
// server can answer every heartbeat and still receive no entries.
func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}

// replicating records the start of a replication request to a server. The returned function records its end,
// and whether the server accepted log entries.
func (c *contacts) replicating(id string) (end func(accepted bool)) {
	began := c.now()
	c.update(id, func(known *contact) { known.Sending++ })
	return func(accepted bool) {
		c.update(id, func(known *contact) {
			known.Sending, known.Sent = max(0, known.Sending-1), c.now()
			if accepted {
				known.Replicated = began
			}
		})
	}
}

// isReplicating reports whether the server accepted a replication request recently. A leader sends one several
// times a second, with or without entries.
func (c *contacts) isReplicating(id string) bool {
	return c.now().Sub(c.get(id).Replicated) <= c.replicationGap
}

// awaitReachable delays the error of a replication request until the server answers a heartbeat again, or this
// member stops replicating to it. raft doubles its pause after every error, up to 10 s, and does not cut it
// short when the server returns: a returning voter that completes the quorum would stall commits that long.
// A refused heartbeat ends the wait too, because raft notices a higher term only in replication.
func (m *Member) awaitReachable(id raft.ServerID, term uint64) {
	for failed := time.Now(); m.ctx.Err() == nil && !m.life.isDead(); retry.Sleep(m.ctx, m.cfg.inject.tick) {
		r := m.raft.Load()
		if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term || !isListed(r, string(id)) ||
			m.contacts.get(string(id)).Reached.After(failed) {
			return
		}
	}
}
