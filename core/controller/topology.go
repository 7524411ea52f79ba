package controller

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
)

// migrateTopologies moves the topologies of policies' retired settings into the specification, after an upgrade or a
// restore. It is a leader-only task.
func (c *Controller) migrateTopologies(ctx context.Context) error {
	var seen *state.Edition
	for retry.Tick(ctx, replaceInterval) {
		view := c.store.View()
		if edition := view.PluginSlotsEdition(); edition != seen {
			watchdog.Busy(ctx)
			if c.tryTopologyMigration(ctx, view) {
				seen = edition
			}
			watchdog.Idle(ctx)
		}
		chans.Await(ctx, view.Changed())
	}
	return nil
}

// tryTopologyMigration returns false if it should be tried again.
func (c *Controller) tryTopologyMigration(ctx context.Context, view *state.View) bool {
	spec, index := view.Spec()
	if !topology.MigrateSettings(view, &spec) {
		return true
	}
	_, err := c.proposer().Propose(ctx, core.ReplaceSpec{Spec: spec, Seen: index, By: "rowel", Bills: true})
	switch {
	case err == nil:
		c.log.Info("moved the topologies of the policies' settings conf and feed into the specification")
	case ctx.Err() == nil:
		c.log.Warn("cannot move the topologies of the policies' settings conf and feed into the specification", "error", err)
	}
	return err == nil || core.KindOf(err) == core.Invalid
}
