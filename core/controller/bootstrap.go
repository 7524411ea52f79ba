package controller

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// isUnused reports whether a cluster is new. One with a broken plugin in its configuration can be in use without ever
// having been seeded.
func isUnused(view *state.View) bool {
	if view.PluginsSeeded() || view.NextJob() > 1 {
		return false
	}
	_, index := view.Spec()
	return index == 0
}

// selectMode applies bootstrap.strict to a new cluster. The record of the edit tells "rowel apply" to keep the mode.
func (s *seeder) selectMode(ctx context.Context, by string) error {
	if !s.strict || !isUnused(s.view()) {
		return nil
	}
	strict := core.ClusterSpec{Slurm: core.SlurmSettings{Strict: true}}
	if _, err := s.proposer.Propose(ctx, core.EditSpec{SpecEdit: new(core.ClusterSpec).EditTo(&strict), By: by}); err != nil {
		return core.Errorf(core.KindOf(err), "bootstrap.strict: %w", err)
	}
	return nil
}

// refuseBeforeMode makes clients retry the calls that depend on a new cluster's mode, until it is set.
func (c *Controller) refuseBeforeMode(call string) error {
	switch call {
	case wireconnect.JobServiceSubmitProcedure, wireconnect.JobServiceSubmitEachProcedure,
		wireconnect.SpecServiceGetProcedure, wireconnect.SpecServiceReplaceProcedure,
		wireconnect.SpecEditServiceEditProcedure, wireconnect.PluginServiceActivateProcedure:
		if c.config.Bootstrap.Strict && isUnused(c.store.View()) {
			return core.Errorf(core.Unavailable, "controller %s is still starting: retry, or see rowel status", c.config.Name)
		}
	}
	return nil
}
