package plugins

import (
	"cmp"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Activate puts a plugin into its slot. The leader has loaded and tested it before proposing the command.
func (r *Registry) Activate(c core.ActivatePlugin) (core.Activated, error) {
	plugin := r.plugin(c.Plugin)
	if plugin == nil {
		return core.Activated{}, noSuchPlugin(c.Plugin)
	}
	if err := c.Validate(); err != nil {
		return core.Activated{}, err
	}
	if err := r.validateActivation(&c, plugin, r.Rules); err != nil {
		return core.Activated{}, err
	}
	if c.Partition != "" && c.Partition != core.ShadowSlot {
		if _, err := r.Rules.Partition(c.Partition); err != nil {
			return core.Activated{}, err
		}
	}
	kind, name := c.Slot(plugin)
	before := r.Slot(kind, name)
	if before == nil {
		before = &core.PluginSlot{Kind: kind, Name: name}
	}
	if a := before.Active; a != nil && a.PluginRef == c.Plugin && a.Config == c.Config && slices.Equal(a.Grants, c.Grants) && a.Routine == c.Routine &&
		a.OnFailure == c.OnFailure && (c.Position == 0 || c.Position == before.Position) {
		return core.Activated{Activation: *a, Unchanged: true}, nil
	}
	slot := r.editSlot(before)
	r.saveForRollback(slot)
	next := core.Activation{
		PluginRef: c.Plugin, SHA256: plugin.SHA256, Config: c.Config, Grants: c.Grants, Routine: c.Routine, OnFailure: c.OnFailure,
	}
	if a := before.Active; a != nil && a.PluginRef == c.Plugin {
		next.Source, next.Pinned = a.Source, a.Pinned
	}
	r.setActive(slot, next, c.By)
	r.place(slot, c.Position, before.Active != nil)
	r.recordSlotEvent(core.PluginActivated, slot.Active, slot, c.By)
	return core.Activated{Activation: *slot.Active}, nil
}

// Deactivate empties a slot.
func (r *Registry) Deactivate(c core.DeactivatePlugin) error {
	before := r.slotOf(c.Name, c.Partition)
	if before == nil || before.Active == nil {
		return r.notActive(c.Name, c.Partition)
	}
	r.clearSlot(before, c.By)
	return nil
}

// clearSlot takes what is active out of a slot.
func (r *Registry) clearSlot(before *core.PluginSlot, by string) {
	slot := r.editSlot(before)
	gone := slot.Active
	r.saveForRollback(slot)
	slot.Active = nil
	r.place(slot, 0, false)
	r.recordSlotEvent(core.PluginDeactivated, gone, slot, by)
}

// Rollback undoes the last activation or deactivation of a slot.
func (r *Registry) Rollback(c core.RollbackPlugin) (core.Activated, error) {
	before := r.slotOf(c.Name, c.Partition)
	if before == nil {
		return core.Activated{}, r.notActive(c.Name, c.Partition)
	}
	slot := r.editSlot(before)
	slot.Active = nil
	var position uint32
	if len(slot.Before) > 0 {
		earlier := slot.Before[0]
		if err := r.Rules.ValidateScope(earlier.Name, earlier.Routine); err != nil {
			return core.Activated{}, err
		}
		slot.Before = slices.Clone(slot.Before[1:])
		position, earlier.Position = earlier.Position, 0
		r.setActive(slot, earlier, c.By)
	}
	r.place(slot, position, before.Active != nil)
	told := slot.Active
	if told == nil {
		told = &core.Activation{}
	}
	r.recordSlotEvent(core.PluginRolledBack, told, slot, c.By)
	return core.Activated{Activation: *told}, nil
}

// Reset closes the circuit of a plugin in each of its slots.
func (r *Registry) Reset(c core.ResetPlugin) error {
	var slots []*core.PluginSlot
	for _, slot := range db.Slots.List(r.Txn, nil) {
		if slot.Active != nil && slot.Active.Name == c.Name || c.Fallback && slot.Kind == core.PluginPolicy && slot.Name == "" {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 && c.Fallback {
		slots = append(slots, &core.PluginSlot{Kind: core.PluginPolicy})
	}
	if len(slots) == 0 {
		return r.notActive(c.Name, "")
	}
	for _, slot := range slots {
		next := r.editSlot(slot)
		next.ResetIndex = r.Index
		db.Slots.Put(r.Txn, next)
	}
	r.recordEvent(core.PluginEvent{Action: core.PluginReset, PluginRef: core.PluginRef{Name: db.Shorten(c.Name, core.MaxNameBytes)}, By: c.By})
	return nil
}

// reload makes controllers and agents retry a plugin that they could not load.
func (r *Registry) reload(ref core.PluginRef) {
	for _, slot := range db.Slots.List(r.Txn, nil) {
		if slot.Active != nil && slot.Active.PluginRef == ref {
			next := r.editSlot(slot)
			next.ResetIndex = r.Index
			db.Slots.Put(r.Txn, next)
		}
	}
}

// Slot returns a slot, or nil if it was never used.
func (r *Registry) Slot(kind core.PluginKind, name string) *core.PluginSlot {
	return db.Slots.Get(r.Txn, db.SlotKey(kind, name))
}

// slotOf returns the slot that a plugin is in, or was in last; nil if there is none.
func (r *Registry) slotOf(plugin, partition string) *core.PluginSlot {
	return SlotOf(r.Txn, plugin, partition)
}

// SlotOf returns the slot that a plugin is in, or was in last, or nil.
func SlotOf(txn *memdb.Txn, plugin, partition string) *core.PluginSlot {
	slot := func(kind core.PluginKind, name string) *core.PluginSlot {
		return db.Slots.Get(txn, db.SlotKey(kind, name))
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

func (r *Registry) notActive(name, partition string) error {
	where := ""
	if partition != "" {
		where = " in partition " + db.Shorten(partition, core.MaxNameBytes)
	}
	for _, slot := range db.Slots.List(r.Txn, nil) {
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
func (r *Registry) editSlot(slot *core.PluginSlot) *core.PluginSlot {
	next := *slot
	next.ModifyIndex = r.Index
	return &next
}

// saveForRollback notes what is active as what rollback brings back.
func (r *Registry) saveForRollback(slot *core.PluginSlot) {
	if slot.Active == nil {
		return
	}
	slot.Before = slices.Insert(slices.Clone(slot.Before), 0, *slot.Active)
	if r.Has(feature.PluginSafety) {
		slot.Before[0].Position = slot.Position
	}
	slot.Before = slot.Before[:min(len(slot.Before), core.MaxUndo)]
}

func (r *Registry) setActive(slot *core.PluginSlot, a core.Activation, by string) {
	a.By, a.At, a.Index = db.Shorten(by, core.MaxNameBytes), r.At, r.Index
	slot.Active = &a
}

// place inserts a slot, and the neighbours that move: those of admissions and checks
// that are active count from 1 without gaps. Position 0 stays where the slot is, or goes
// to the end if it was empty.
func (r *Registry) place(slot *core.PluginSlot, position uint32, stays bool) {
	if slot.Kind == core.PluginAutomation && (slot.Name != core.ShadowSlot || r.Has(feature.ShadowEvents)) {
		r.Automations.FollowAutomation(slot)
	}
	if slot.Kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
		db.Slots.Put(r.Txn, slot)
		return
	}
	var list []*core.PluginSlot
	for _, other := range db.Slots.List(r.Txn, db.SlotKey(slot.Kind, "")) {
		if other.Name != slot.Name && other.Name != core.ShadowSlot && other.Active != nil {
			list = append(list, other)
		}
	}
	slices.SortStableFunc(list, InOrder)
	if slot.Active == nil {
		slot.Position = 0
		db.Slots.Put(r.Txn, slot)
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
			other = r.editSlot(other)
		}
		other.Position = uint32(i + 1)
		db.Slots.Put(r.Txn, other)
	}
	if slot.Kind == core.PluginCheck {
		r.Nodes.FollowCheck(slot)
	}
}

// InOrder compares slots by position.
func InOrder(a, b *core.PluginSlot) int { return int(a.Position) - int(b.Position) }

func (r *Registry) recordSlotEvent(action core.PluginAction, a *core.Activation, slot *core.PluginSlot, by string) {
	event := core.PluginEvent{
		Action: action, PluginRef: a.PluginRef, SHA256: a.SHA256, Config: a.Config, Grants: a.Grants, By: by,
	}
	if len(a.Config) > core.MaxPluginConfigBytes { // the history is too long to hold large files
		event.Config = `{"omitted":"too large for the history"}`
	}
	if slot.Kind == core.PluginPolicy || slot.Name == core.ShadowSlot {
		event.Partition = slot.Name
	}
	r.recordEvent(event)
}
