package controller

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/controller/internal/spare"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

// replaceInterval is the least time between two searches for reserved nodes to replace.
const replaceInterval = time.Second

// replaceReservedNodes edits the reservations whose nodes must be replaced. It is a leader-only task.
func (c *Controller) replaceReservedNodes(ctx context.Context) error {
	for log := c.log.Named("reservations"); ; {
		watchdog.Busy(ctx)
		view := c.store.View()
		if edit := spare.Replace(view, c.clocks.strict.Now()); len(edit.Keys) > 0 {
			_, index := view.Spec()
			_, err := c.proposer().Propose(ctx, core.EditSpec{SpecEdit: edit, Seen: index, By: "rowel"})
			if err != nil && ctx.Err() == nil && core.KindOf(err) != core.Conflict {
				log.Warn("replacing reserved nodes failed, retrying", "error", err)
			}
			for i := 0; err == nil && i < len(edit.Blocks.Reservations); i++ {
				log.Info("reserved nodes replaced", "reservation", edit.Blocks.Reservations[i].Name, "nodes", edit.Blocks.Reservations[i].Nodes)
			}
		}
		watchdog.Idle(ctx)
		if !retry.Tick(ctx, replaceInterval) {
			return nil
		}
		if !chans.Await(ctx, view.Changed()) {
			return nil
		}
	}
}
