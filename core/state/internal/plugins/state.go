package plugins

import (
	"strings"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// PluginState describes a plugin's state. Its Version is 0 if the plugin has none.
func PluginState(txn *memdb.Txn, plugin string) core.StateInfo {
	if known := db.PluginStates.Get(txn, db.OwnerKey(plugin)); known != nil {
		return *known
	}
	return core.StateInfo{Plugin: plugin}
}

// CheckStates returns why WriteStates must not be called, or nil. The changes are sorted by plugin.
func (r *Registry) CheckStates(changes []core.StateChange) error {
	previous := ""
	for _, c := range changes {
		if c.Plugin <= previous || len(c.Plugin) > core.MaxNameBytes || strings.ContainsRune(c.Plugin, 0) {
			return core.Refuse(core.Invalid, "plugin_state_change_invalid", c.Plugin)
		}
		if err := r.checkState(c); err != nil {
			return err
		}
		previous = c.Plugin
	}
	return nil
}

func (r *Registry) checkState(c core.StateChange) error {
	state, previous := PluginState(r.Txn, c.Plugin), ""
	if state.Version != c.Base {
		return core.Refuse(core.Unavailable, "plugin_state_changed", c.Plugin)
	}
	for _, next := range c.Entries {
		if next.Key <= previous || len(next.Key) > core.MaxStateKeyBytes {
			return core.Refuse(core.Invalid, "plugin_state_key_invalid", next.Key, c.Plugin)
		}
		if old := db.StateEntries.Get(r.Txn, db.EntryKey(c.Plugin, next.Key)); old != nil {
			state.Size -= old.Size()
		}
		state.Size, previous = state.Size+next.Size(), next.Key
	}
	if state.Size > core.MaxStateBytes {
		return core.Refuse(core.Exhausted, "plugin_state_too_large", c.Plugin, state.Size, core.MaxStateBytes)
	}
	return nil
}

// WriteStates applies changes that CheckStates has accepted.
func (r *Registry) WriteStates(changes []core.StateChange) {
	for _, c := range changes {
		state := PluginState(r.Txn, c.Plugin)
		for _, next := range c.Entries {
			if old := db.StateEntries.Get(r.Txn, db.EntryKey(c.Plugin, next.Key)); old != nil {
				state.Size -= old.Size()
				db.StateEntries.Remove(r.Txn, old)
			}
			if len(next.Value) > 0 {
				state.Size += next.Size()
				db.StateEntries.Put(r.Txn, &db.StoredEntry{Plugin: c.Plugin, StateEntry: next})
			}
		}
		if state.Size == 0 {
			r.ClearState(c.Plugin)
			continue
		}
		state.Version, state.UpdatedAt = r.Index, r.At
		db.PluginStates.Put(r.Txn, &state)
	}
}

// ClearState deletes a plugin's state, if it has one.
func (r *Registry) ClearState(plugin string) {
	if known := db.PluginStates.Get(r.Txn, db.OwnerKey(plugin)); known != nil {
		db.PluginStates.Remove(r.Txn, known)
		db.StateEntries.RemoveAll(r.Txn, db.OwnerKey(plugin))
	}
}
