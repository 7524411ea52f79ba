package state

import (
	"iter"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/plugins"
)

// Plugin returns the plugin of a name and version, or nil.
func (v *View) Plugin(ref core.PluginRef) *core.Plugin {
	return db.Plugins.Get(v.state.Read(), db.PluginKey(ref))
}

// Plugins yields all installed plugins by name and version.
func (v *View) Plugins() iter.Seq[*core.Plugin] {
	return db.Plugins.All(v.state.Read(), nil)
}

// PackedModule returns the bytes of an installed module as they were uploaded,
// compressed, or nil.
func (v *View) PackedModule(sha256 string) []byte {
	var packed []byte
	for piece := range db.Pieces.All(v.state.Read(), db.OwnerKey(db.ModuleOwner(sha256))) {
		packed = append(packed, piece.Data...)
	}
	return packed
}

// PluginSlot returns a slot, or nil if it was never used.
func (v *View) PluginSlot(kind core.PluginKind, name string) *core.PluginSlot {
	return db.Slots.Get(v.state.Read(), db.SlotKey(kind, name))
}

// PluginSlotOf returns the slot that a plugin is in, or was in last, nil if there is none.
// partition is a policy's; empty is the whole cluster.
func (v *View) PluginSlotOf(plugin, partition string) *core.PluginSlot {
	return plugins.SlotOf(v.state.Read(), plugin, partition)
}

// PluginSlots returns the slots of a kind, also empty ones and the shadow slot: policies by partition, the
// cluster's first; admissions and checks in the order in which they are asked.
func (v *View) PluginSlots(kind core.PluginKind) []*core.PluginSlot {
	slots := slices.Collect(db.Slots.All(v.state.Read(), db.SlotKey(kind, "")))
	slices.SortStableFunc(slots, plugins.InOrder)
	return slots
}

// ActiveSlots is PluginSlots without the empty slots and the shadow slot.
func (v *View) ActiveSlots(kind core.PluginKind) []*core.PluginSlot {
	return slices.DeleteFunc(v.PluginSlots(kind), func(slot *core.PluginSlot) bool {
		return slot.Active == nil || slot.Name == core.ShadowSlot
	})
}

// PluginSlotsEdition returns that of all plugin slots, nil before there was any.
func (v *View) PluginSlotsEdition() *Edition { return v.state.SlotsEdition }

// PluginEvents returns the last events about plugins of a name, of all if it is empty,
// newest first and at most limit.
func (v *View) PluginEvents(name string, limit int) []*core.PluginEvent {
	var events []*core.PluginEvent
	for event := range db.PluginEvents.Reversed(v.state.Read(), nil) {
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
func (v *View) PluginsSeeded() bool { return v.state.Seeded }

// UploadExpired reports whether an upload would be forgotten at a time.
func (v *View) UploadExpired(at time.Time) bool {
	for u := range db.Uploads.All(v.state.Read(), nil) {
		if u.Expired(at) {
			return true
		}
	}
	return false
}

// Feed returns a data feed, or a NotFound error.
func (v *View) Feed(name string) (*core.Feed, error) { return plugins.FindFeed(v.state.Read(), name) }

// Feeds yields the data feeds by name.
func (v *View) Feeds() iter.Seq[*core.Feed] { return db.Feeds.All(v.state.Read(), nil) }

// CheckFeed returns why a feed of this name and size would be refused, or nil.
func (v *View) CheckFeed(name string, size uint64) error {
	return plugins.CheckFeed(v.state.Read(), name, size)
}

// PluginState describes a plugin's state. Its Version is 0 if the plugin has none.
func (v *View) PluginState(plugin string) core.StateInfo {
	return plugins.PluginState(v.state.Read(), plugin)
}

// PluginStates yields the states that are not empty, by plugin.
func (v *View) PluginStates() iter.Seq[*core.StateInfo] {
	return db.PluginStates.All(v.state.Read(), nil)
}

// StateEntries yields a plugin's state by key. The caller must not change the values.
func (v *View) StateEntries(plugin string) iter.Seq[core.StateEntry] {
	return func(yield func(core.StateEntry) bool) {
		for stored := range db.StateEntries.All(v.state.Read(), db.OwnerKey(plugin)) {
			if !yield(stored.StateEntry) {
				return
			}
		}
	}
}
