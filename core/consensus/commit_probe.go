package consensus

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	probeEvery = 2 * time.Second        // time without a commit after which a leader proposes a probe
	probeRetry = 250 * time.Millisecond // pause between attempts
)

// probeCommits makes an idle leader commit an entry every probeEvery, until ctx is done. A log that stops
// advancing therefore always indicates a fault; see commitWatchdog.
//
// A probe is an entry without commands, which every feature level can apply. It takes the same path as a
// client's proposal, and is compacted like any other entry.
func (m *Member) probeCommits(ctx context.Context) {
	for ctx.Err() == nil {
		retry.Sleep(ctx, max(probeRetry, probeEvery-m.commits.Idle()))
		if _, err := m.server.Leading(); err == nil && m.commits.Idle() >= probeEvery {
			_, err := m.replicate(&proposal{ctx: ctx, outcome: make(chan outcome, 1)})
			m.commits.ProbeErr.Store(&err)
		}
	}
}
