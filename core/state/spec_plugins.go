package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// plannedPlugin is an activation with the block that asks for it.
type plannedPlugin struct {
	core.ActivatePlugin
	use *core.PluginUse
}

// planPlugins returns what activates the plugins of a specification, in its order, or why
// it cannot be done.
func (e *entry) planPlugins(spec *core.ClusterSpec, rules *cluster.Rules) ([]plannedPlugin, error) {
	var plan []plannedPlugin
	add := func(partition string, uses []core.PluginUse) error {
		policies := 0
		for i := range uses {
			command := uses[i].Command(partition)
			plugin := e.plugin(command.Plugin)
			if plugin == nil {
				return noSuchPlugin(command.Plugin)
			}
			if pin := uses[i].SHA256; pin != "" && pin != plugin.SHA256 {
				return core.Refuse(core.Conflict, "plugin_pin_mismatch", command.Plugin, plugin.SHA256, pin)
			}
			if plugin.Kind == core.PluginPolicy {
				if policies++; policies > 1 {
					return core.Refuse(core.Invalid, "second_policy", command.Plugin)
				}
			}
			if err := e.validateActivation(&command, plugin, rules); err != nil {
				return err
			}
			plan = append(plan, plannedPlugin{command, &uses[i]})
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
func (e *entry) usePlugins(plan []plannedPlugin, by string) {
	wanted := map[string]bool{}
	for _, c := range plan {
		wanted[string(slotKey(c.Slot(e.plugin(c.Plugin))))] = true
	}
	for _, slot := range tableSlots.list(e.txn, nil) {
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
		if _, err := e.activatePlugin(command.ActivatePlugin); err != nil {
			e.breaks("a validated plugin was refused: %w", err)
			return
		}
		e.noteSource(e.slot(command.Slot(e.plugin(command.Plugin))), command.use)
	}
}

// noteSource stores the source and the pin of an active plugin. That is no new activation: the plugin runs on.
func (e *entry) noteSource(slot *core.PluginSlot, use *core.PluginUse) {
	active := *slot.Active
	if active.Source == use.Source && active.Pinned == (use.SHA256 != "") {
		return
	}
	active.Source, active.Pinned = use.Source, use.SHA256 != ""
	slot = e.editSlot(slot)
	slot.Active = &active
	tableSlots.put(e.txn, slot)
}
