package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The leader loads and tests a plugin before it proposes the activation. A plugin that fails the test never gets into
// the state, and one that passes is ready when the entry is applied.

// activate activates a plugin.
func (s pluginService) activate(ctx context.Context, id identity, q *wire.ActivatePluginRequest) (*wire.ActivatePluginResponse, error) {
	command := core.ActivatePlugin{
		Plugin: wire.ToPluginRef(q.GetPlugin()), Partition: q.GetPartition(), Config: q.GetConfig(),
		Grants: q.GetGrants(), Position: q.GetPosition(), Routine: wire.ToRoutine(q.GetRoutine()), By: id.User,
		OnFailure: q.GetOnFailure(),
	}
	activated, warnings, err := s.server.activatePlugin(ctx, command)
	if err != nil {
		return nil, err
	}
	return &wire.ActivatePluginResponse{
		Activation: wire.FromActivation(&activated.Activation), Unchanged: activated.Unchanged, Warnings: warnings,
	}, nil
}

// ActivatePlugin activates a plugin for the controller itself, which must be the leader.
func (s *Server) ActivatePlugin(ctx context.Context, command core.ActivatePlugin) (core.Activated, error) {
	activated, _, err := s.activatePlugin(ctx, command)
	return activated, err
}

func (s *Server) activatePlugin(ctx context.Context, command core.ActivatePlugin) (_ core.Activated, warnings []string, err error) {
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return core.Activated{}, nil, err
	}
	// A check has one slot in the cluster; its partitions are a scope.
	if p := s.config.View().Plugin(command.Plugin); p != nil && p.Kind == core.PluginCheck &&
		command.Partition != core.ShadowSlot && command.Routine.Partitions == "" {
		command.Routine.Partitions, command.Partition = command.Partition, ""
	}
	if warnings, err = s.config.Plugins.PrepareFor(ctx, command, nil); err != nil {
		return core.Activated{}, nil, err
	}
	result, err := s.config.Replica.Propose(ctx, command)
	if err != nil {
		return core.Activated{}, nil, err
	}
	return result.(core.Activated), warnings, nil
}

// deactivate takes a plugin out of its slot.
func (s pluginService) deactivate(ctx context.Context, id identity, q *wire.DeactivatePluginRequest) (*wire.DeactivatePluginResponse, error) {
	_, err := s.server.config.Replica.Propose(ctx, core.DeactivatePlugin{Name: q.GetName(), Partition: q.GetPartition(), By: id.User})
	return &wire.DeactivatePluginResponse{}, err
}

// rollback undoes the last activation or deactivation of a plugin's slot.
func (s pluginService) rollback(ctx context.Context, id identity, q *wire.RollbackPluginRequest) (*wire.RollbackPluginResponse, error) {
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	slot := s.server.config.View().PluginSlotOf(q.GetName(), q.GetPartition())
	if slot != nil && len(slot.Before) > 0 {
		earlier := slot.Before[0]
		if err := s.server.config.Plugins.Prepare(ctx, earlier.Command(q.GetPartition())); err != nil {
			return nil, core.Refuse(core.KindOf(err), "rollback_failed", earlier.PluginRef, err)
		}
	}
	result, err := s.server.config.Replica.Propose(ctx, core.RollbackPlugin{Name: q.GetName(), Partition: q.GetPartition(), By: id.User})
	if err != nil {
		return nil, err
	}
	answer := &wire.RollbackPluginResponse{}
	if at := result.(core.Activated).Activation; at.Name != "" {
		answer.Activation = wire.FromActivation(&at)
	}
	return answer, nil
}

// reset closes a plugin's circuit breaker wherever it runs.
func (s pluginService) reset(ctx context.Context, id identity, q *wire.ResetPluginRequest) (*wire.ResetPluginResponse, error) {
	name := q.GetName()
	_, err := s.server.config.Replica.Propose(ctx, core.ResetPlugin{Name: name, Fallback: s.server.config.Plugins.StandsBy(name), By: id.User})
	return &wire.ResetPluginResponse{}, err
}
