package api

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// knownGroupsInterval is well below the hour for which the resolver keeps its last answers.
const knownGroupsInterval = 10 * time.Minute

// KeepGroupsKnown looks up the groups of all users who have pending jobs, now and then. A launch carries them for a node
// whose directory fails, and cannot wait for them. It is a leader-only task.
func (s *Server) KeepGroupsKnown(ctx context.Context) error {
	for {
		watchdog.Busy(ctx)
		users := map[uint32]bool{}
		for job := range s.config.View().Pending() {
			users[job.Spec.UID] = true
		}
		for uid := range users {
			if ctx.Err() != nil {
				break
			}
			watchdog.Advance(ctx)
			_, _ = s.config.Names.GroupIDs(uid) // without an answer, the node's own list counts
		}
		watchdog.Idle(ctx)
		if !retry.Sleep(ctx, knownGroupsInterval) {
			return nil
		}
	}
}
