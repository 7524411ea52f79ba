package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// backlogRetry is the pause after a proposal that has failed.
const backlogRetry = time.Second

// continueBacklog proposes entries for the work that earlier ones had no room for, and for abandoned submissions. It
// has one in the log at a time, so other commands wait for one at most. It runs on the leader.
func (c *Controller) continueBacklog(ctx context.Context) error {
	for ctx.Err() == nil {
		view := c.store.View()
		watchdog.Busy(ctx)
		err := c.submissions.WithdrawAbandoned(ctx)
		if err == nil && view.Backlog() > 0 {
			_, err = c.proposer().Propose(ctx, core.ContinueBacklog{})
		}
		watchdog.Idle(ctx)
		if err == nil {
			chans.Await(ctx, view.Changed())
		} else if ctx.Err() == nil {
			c.log.Warn("continuing the backlog failed, retrying", "tasks", view.Backlog(), "error", err)
			retry.Sleep(ctx, backlogRetry)
		}
	}
	return nil
}
