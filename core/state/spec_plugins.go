package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// planPlugins returns what activates the plugins of a specification, in its order, or why
// it cannot be done.
func (e *entry) planPlugins(spec *core.ClusterSpec, rules *cluster.Rules) ([]core.ActivatePlugin, error) {
	var plan []core.ActivatePlugin
	add := func(partition string, uses []core.PluginUse) error {
		policies := 0
		for i := range uses {
			command := uses[i].Command(partition)
			plugin := e.plugin(command.Plugin)
			if plugin == nil {
				return noSuchPlugin(command.Plugin)
			}
			if plugin.Kind == core.PluginPolicy {
				if policies++; policies > 1 {
					return core.Refuse(core.Invalid, "second_policy", command.Plugin)
				}
			}
			if err := e.validateActivation(&command, plugin, rules); err != nil {
				return err
			}
			plan = append(plan, command)
		}
		return nil
	}
	if err := add("", spec.Plugins); err != nil {
		return nil, err
	}
	for i := range spec.Partitions {
		if err := add(spec.Partitions[i].Name, spec.Partitions[i].Plugins); err != nil {
			return nil, err
		}
	}
	return plan, nil
}

// usePlugins puts the planned plugins to work and takes all others out of it, but for the one that is only
// tried.
func (e *entry) usePlugins(plan []core.ActivatePlugin, by string) {
	wanted := map[string]bool{}
	for _, c := range plan {
		wanted[string(slotKey(c.Slot(e.plugin(c.Plugin))))] = true
	}
	for _, slot := range collect[core.PluginSlot](e.txn, tableSlots, indexID, nil) {
		if slot.Active != nil && slot.Name != core.ShadowSlot && !wanted[string(slotKey(slot.Kind, slot.Name))] {
			e.empty(slot, by)
		}
	}
	position := map[core.PluginKind]uint32{}
	for _, command := range plan {
		command.By = by
		if at := e.slot(command.Slot(e.plugin(command.Plugin))); at != nil && at.Active != nil && string(useOf(at.Active).Config) == command.Config {
			command.Config = at.Active.Config // as it was written then
		}
		if kind := e.plugin(command.Plugin).Kind; kind != core.PluginPolicy {
			position[kind]++
			command.Position = position[kind]
		}
		if _, err := e.activatePlugin(command); err != nil {
			e.breaks("a validated plugin was refused: %w", err)
		}
	}
}
