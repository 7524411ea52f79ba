package state

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// activatePlugin puts a plugin into its slot. That it works, the leader has tried.
func (e *entry) activatePlugin(c core.ActivatePlugin) (core.Activated, error) {
	plugin := e.plugin(c.Plugin)
	if plugin == nil {
		return core.Activated{}, noSuchPlugin(c.Plugin)
	}
	if err := c.Validate(); err != nil {
		return core.Activated{}, err
	}
	if err := e.validateActivation(&c, plugin, e.rules); err != nil {
		return core.Activated{}, err
	}
	if c.Partition != "" && c.Partition != core.ShadowSlot {
		if _, err := e.rules.Partition(c.Partition); err != nil {
			return core.Activated{}, err
		}
	}
	kind, name := c.Slot(plugin)
	before := e.slot(kind, name)
	if before == nil {
		before = &core.PluginSlot{Kind: kind, Name: name}
	}
	if a := before.Active; a != nil && a.PluginRef == c.Plugin && a.Config == c.Config && slices.Equal(a.Grants, c.Grants) && a.Routine == c.Routine &&
		a.OnFailure == c.OnFailure && (c.Position == 0 || c.Position == before.Position) {
		return core.Activated{Activation: *a, Unchanged: true}, nil
	}
	slot := e.editSlot(before)
	e.retire(slot)
	next := core.Activation{
		PluginRef: c.Plugin, SHA256: plugin.SHA256, Config: c.Config, Grants: c.Grants, Routine: c.Routine, OnFailure: c.OnFailure,
	}
	if a := before.Active; a != nil && a.PluginRef == c.Plugin {
		next.Source, next.Pinned = a.Source, a.Pinned
	}
	e.fill(slot, next, c.By)
	e.place(slot, c.Position, before.Active != nil)
	e.tellSlot(core.PluginActivated, slot.Active, slot, c.By)
	return core.Activated{Activation: *slot.Active}, nil
}

// deactivatePlugin empties a slot.
func (e *entry) deactivatePlugin(c core.DeactivatePlugin) error {
	before := e.slotOf(c.Name, c.Partition)
	if before == nil || before.Active == nil {
		return e.notActive(c.Name, c.Partition)
	}
	e.empty(before, c.By)
	return nil
}

// empty takes what is active out of a slot.
func (e *entry) empty(before *core.PluginSlot, by string) {
	slot := e.editSlot(before)
	gone := slot.Active
	e.retire(slot)
	slot.Active = nil
	e.place(slot, 0, false)
	e.tellSlot(core.PluginDeactivated, gone, slot, by)
}

// rollbackPlugin undoes the last activation or deactivation of a slot.
func (e *entry) rollbackPlugin(c core.RollbackPlugin) (core.Activated, error) {
	before := e.slotOf(c.Name, c.Partition)
	if before == nil {
		return core.Activated{}, e.notActive(c.Name, c.Partition)
	}
	slot := e.editSlot(before)
	slot.Active = nil
	var position uint32
	if len(slot.Before) > 0 {
		earlier := slot.Before[0]
		if err := e.rules.ValidateScope(earlier.Name, earlier.Routine); err != nil {
			return core.Activated{}, err
		}
		slot.Before = slices.Clone(slot.Before[1:])
		position, earlier.Position = earlier.Position, 0
		e.fill(slot, earlier, c.By)
	}
	e.place(slot, position, before.Active != nil)
	told := slot.Active
	if told == nil {
		told = &core.Activation{}
	}
	e.tellSlot(core.PluginRolledBack, told, slot, c.By)
	return core.Activated{Activation: *told}, nil
}

// resetPlugin closes the circuit of a plugin in each of its slots.
func (e *entry) resetPlugin(c core.ResetPlugin) error {
	var slots []*core.PluginSlot
	for _, slot := range tableSlots.list(e.txn, nil) {
		if slot.Active != nil && slot.Active.Name == c.Name || c.Fallback && slot.Kind == core.PluginPolicy && slot.Name == "" {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 && c.Fallback {
		slots = append(slots, &core.PluginSlot{Kind: core.PluginPolicy})
	}
	if len(slots) == 0 {
		return e.notActive(c.Name, "")
	}
	for _, slot := range slots {
		next := e.editSlot(slot)
		next.ResetIndex = e.index
		tableSlots.put(e.txn, next)
	}
	e.tellPlugins(core.PluginEvent{Action: core.PluginReset, PluginRef: core.PluginRef{Name: shorten(c.Name, core.MaxNameBytes)}, By: c.By})
	return nil
}

// reload makes controllers and agents retry a plugin that they could not load.
func (e *entry) reload(ref core.PluginRef) {
	for _, slot := range tableSlots.list(e.txn, nil) {
		if slot.Active != nil && slot.Active.PluginRef == ref {
			next := e.editSlot(slot)
			next.ResetIndex = e.index
			tableSlots.put(e.txn, next)
		}
	}
}

func (e *entry) slot(kind core.PluginKind, name string) *core.PluginSlot {
	return tableSlots.get(e.txn, slotKey(kind, name))
}

// slotOf returns the slot that a plugin is in, or was in last; nil if there is none.
func (e *entry) slotOf(plugin, partition string) *core.PluginSlot {
	return slotOf(e.txn, plugin, partition)
}

func slotOf(txn *memdb.Txn, plugin, partition string) *core.PluginSlot {
	slot := func(kind core.PluginKind, name string) *core.PluginSlot {
		return tableSlots.get(txn, slotKey(kind, name))
	}
	candidates := []*core.PluginSlot{slot(core.PluginPolicy, partition)}
	if partition == "" || partition == core.ShadowSlot {
		for _, kind := range core.PluginKinds()[1:] {
			candidates = append(candidates, slot(kind, cmp.Or(partition, plugin)))
		}
	}
	for _, slot := range candidates {
		if slot != nil && slot.Active != nil && slot.Active.Name == plugin {
			return slot
		}
	}
	for _, slot := range candidates {
		if slot != nil && slot.Active == nil && len(slot.Before) > 0 && slot.Before[0].Name == plugin {
			return slot
		}
	}
	return nil
}

func (e *entry) notActive(name, partition string) error {
	where := ""
	if partition != "" {
		where = " in partition " + shorten(partition, core.MaxNameBytes)
	}
	for _, slot := range tableSlots.list(e.txn, nil) {
		if slot.Active != nil && slot.Active.Name == name && slot.Name != core.ShadowSlot {
			if slot.Kind == core.PluginCheck {
				return core.Refuse(core.NotFound, "check_partition_given", name)
			}
			return core.Refuse(core.NotFound, "plugin_active_elsewhere", name, cmp.Or(where, " for the whole cluster"), slot.Title())
		}
	}
	return core.Refuse(core.NotFound, "plugin_not_active", name, where)
}

// editSlot returns a copy to change, which the caller or place inserts.
func (e *entry) editSlot(slot *core.PluginSlot) *core.PluginSlot {
	next := *slot
	next.ModifyIndex = e.index
	return &next
}

// retire notes what is active as what rollback brings back.
func (e *entry) retire(slot *core.PluginSlot) {
	if slot.Active == nil {
		return
	}
	slot.Before = slices.Insert(slices.Clone(slot.Before), 0, *slot.Active)
	if e.has(feature.PluginSafety) {
		slot.Before[0].Position = slot.Position
	}
	slot.Before = slot.Before[:min(len(slot.Before), core.MaxUndo)]
}

func (e *entry) fill(slot *core.PluginSlot, a core.Activation, by string) {
	a.By, a.At, a.Index = shorten(by, core.MaxNameBytes), e.at, e.index
	slot.Active = &a
}

// place inserts a slot, and the neighbours that move: those of admissions and checks
// that are active count from 1 without gaps. Position 0 stays where the slot is, or goes
// to the end if it was empty.
func (e *entry) place(slot *core.PluginSlot, position uint32, stays bool) {
	if slot.Kind == core.PluginAutomation && (slot.Name != core.ShadowSlot || e.has(feature.ShadowEvents)) {
		e.followAutomation(slot)
	}
	if slot.Kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
		tableSlots.put(e.txn, slot)
		return
	}
	var list []*core.PluginSlot
	for _, other := range tableSlots.list(e.txn, slotKey(slot.Kind, "")) {
		if other.Name != slot.Name && other.Name != core.ShadowSlot && other.Active != nil {
			list = append(list, other)
		}
	}
	slices.SortStableFunc(list, inOrder)
	if slot.Active == nil {
		slot.Position = 0
		tableSlots.put(e.txn, slot)
	} else {
		at := len(list)
		switch {
		case position > 0:
			at = min(at, int(position)-1)
		case stays && slot.Position > 0:
			at = min(at, int(slot.Position)-1)
		}
		list = slices.Insert(list, at, slot)
	}
	for i, other := range list {
		if other.Position == uint32(i+1) && other != slot {
			continue
		}
		if other != slot {
			other = e.editSlot(other)
		}
		other.Position = uint32(i + 1)
		tableSlots.put(e.txn, other)
	}
	if slot.Kind == core.PluginCheck {
		e.followCheck(slot)
	}
}

func inOrder(a, b *core.PluginSlot) int { return int(a.Position) - int(b.Position) }

func (e *entry) tellSlot(action core.PluginAction, a *core.Activation, slot *core.PluginSlot, by string) {
	event := core.PluginEvent{
		Action: action, PluginRef: a.PluginRef, SHA256: a.SHA256, Config: a.Config, Grants: a.Grants, By: by,
	}
	if len(a.Config) > core.MaxPluginConfigBytes { // the history is too long to hold large files
		event.Config = `{"omitted":"too large for the history"}`
	}
	if slot.Kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
		event.Partition = slot.Name
	}
	e.tellPlugins(event)
}
