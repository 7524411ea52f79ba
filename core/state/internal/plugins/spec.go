package plugins

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// plannedPlugin is an activation with the block that asks for it.
type plannedPlugin struct {
	core.ActivatePlugin
	use *core.PluginUse
}

// PlanPlugins returns what activates the plugins of a specification, in its order, or why
// it cannot be done.
func (r *Registry) PlanPlugins(spec *core.ClusterSpec, rules *cluster.Rules) ([]plannedPlugin, error) {
	var plan []plannedPlugin
	add := func(partition string, uses []core.PluginUse) error {
		policies := 0
		for i := range uses {
			command := uses[i].Command(partition)
			plugin := r.plugin(command.Plugin)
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
			if err := r.validateActivation(&command, plugin, rules); err != nil {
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

// UsePlugins puts the planned plugins to work and takes all others out of it, but for the one that is only
// tried.
func (r *Registry) UsePlugins(plan []plannedPlugin, by string) {
	wanted := map[string]bool{}
	for _, c := range plan {
		wanted[string(db.SlotKey(c.Slot(r.plugin(c.Plugin))))] = true
	}
	for _, slot := range db.Slots.List(r.Txn, nil) {
		if slot.Active != nil && slot.Name != core.ShadowSlot && !wanted[string(db.SlotKey(slot.Kind, slot.Name))] {
			r.clearSlot(slot, by)
		}
	}
	position := map[core.PluginKind]uint32{}
	for _, command := range plan {
		command.By = by
		if at := r.Slot(command.Slot(r.plugin(command.Plugin))); at != nil && at.Active != nil && string(UseOf(at.Active).Config) == command.Config {
			command.Config = at.Active.Config // as it was written then
		}
		if kind := r.plugin(command.Plugin).Kind; kind != core.PluginPolicy {
			position[kind]++
			command.Position = position[kind]
		}
		if _, err := r.Activate(command.ActivatePlugin); err != nil {
			r.Fail("a validated plugin was refused: %w", err)
			return
		}
		r.noteSource(r.Slot(command.Slot(r.plugin(command.Plugin))), command.use)
	}
}

// noteSource stores the source and the pin of an active plugin. That is no new activation: the plugin runs on.
func (r *Registry) noteSource(slot *core.PluginSlot, use *core.PluginUse) {
	active := *slot.Active
	if active.Source == use.Source && active.Pinned == (use.SHA256 != "") {
		return
	}
	active.Source, active.Pinned = use.Source, use.SHA256 != ""
	slot = r.editSlot(slot)
	slot.Active = &active
	db.Slots.Put(r.Txn, slot)
}

// UseOf returns an activation as a block of the specification.
func UseOf(a *core.Activation) core.PluginUse {
	use := core.PluginUse{Name: a.Name, Version: a.Version, Grants: a.Grants, Routine: a.Routine, OnFailure: a.OnFailure}
	use.Source = a.Source
	if a.Pinned {
		use.SHA256 = a.SHA256
	}
	if a.Config != "" {
		use.Config = core.CanonicalJSON([]byte(a.Config))
	}
	return use
}

// validateActivation checks an activation against its plugin, the feature level and the partitions.
func (r *Registry) validateActivation(c *core.ActivatePlugin, plugin *core.Plugin, rules *cluster.Rules) error {
	if !r.Has(feature.PluginSafety) && plugin.Kind != core.PluginPolicy && c.Partition == core.ShadowSlot {
		return core.Refuse(core.Invalid, "shadow_needs_policy", plugin.Ref(), plugin.Kind)
	}
	if err := c.Fits(plugin); err != nil {
		return err
	}
	for _, grant := range c.Grants {
		if !r.Has(feature.ExtraGrants) && !slices.Contains(plugin.Grants, grant) {
			return core.Refuse(core.Invalid, "extra_grant_unsupported", c.Plugin, grant)
		}
	}
	return rules.ValidateScope(plugin.Name, c.Routine)
}
