package state

import (
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Plugin returns the plugin of a name and version, or nil.
func (v *View) Plugin(ref core.PluginRef) *core.Plugin {
	return tablePlugins.get(v.read(), pluginKey(ref))
}

// Plugins yields all installed plugins by name and version.
func (v *View) Plugins() iter.Seq[*core.Plugin] {
	return tablePlugins.all(v.read(), nil)
}

// PackedModule returns the bytes of an installed module as they were uploaded,
// compressed, or nil.
func (v *View) PackedModule(sha256 string) []byte {
	var packed []byte
	for piece := range tablePieces.all(v.read(), ownerKey(moduleOwner(sha256))) {
		packed = append(packed, piece.data...)
	}
	return packed
}

// PluginSlot returns a slot, or nil if it was never used.
func (v *View) PluginSlot(kind core.PluginKind, name string) *core.PluginSlot {
	return tableSlots.get(v.read(), slotKey(kind, name))
}

// PluginSlotOf returns the slot that a plugin is in, or was in last, nil if there is none.
// partition is a policy's; empty is the whole cluster.
func (v *View) PluginSlotOf(plugin, partition string) *core.PluginSlot {
	return slotOf(v.read(), plugin, partition)
}

// PluginSlots returns the slots of a kind, also empty ones and the shadow slot: policies by partition, the
// cluster's first; admissions and checks in the order in which they are asked.
func (v *View) PluginSlots(kind core.PluginKind) []*core.PluginSlot {
	slots := slices.Collect(tableSlots.all(v.read(), slotKey(kind, "")))
	slices.SortStableFunc(slots, inOrder)
	return slots
}

// ActiveSlots is PluginSlots without the empty slots and the shadow slot.
func (v *View) ActiveSlots(kind core.PluginKind) []*core.PluginSlot {
	return slices.DeleteFunc(v.PluginSlots(kind), func(slot *core.PluginSlot) bool {
		return slot.Active == nil || slot.Name == core.ShadowSlot
	})
}

// Edition stands for a part of the state that changes seldom: two views with the same one have
// that part in common.
type Edition struct{ _ byte } // a size, because all values without one may have the same address

// PluginSlotsEdition returns that of all plugin slots, nil before there was any.
func (v *View) PluginSlotsEdition() *Edition { return v.edition }

// PluginEvents returns the last events about plugins of a name, of all if it is empty,
// newest first and at most limit.
func (v *View) PluginEvents(name string, limit int) []*core.PluginEvent {
	var events []*core.PluginEvent
	for event := range tableEvents.reversed(v.read(), nil) {
		if len(events) >= limit {
			break
		}
		if name == "" || event.Name == name {
			events = append(events, event)
		}
	}
	return events
}

// PluginsSeeded reports whether the plugins of the configuration were installed.
func (v *View) PluginsSeeded() bool { return v.seeded }

// UploadExpired reports whether an upload would be forgotten at a time.
func (v *View) UploadExpired(at time.Time) bool {
	for u := range tableUploads.all(v.read(), nil) {
		if u.expired(at) {
			return true
		}
	}
	return false
}
