package state

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// storedEntry is one key of a plugin's state. Each is a record, so that a write hashes only what it changes.
type storedEntry struct {
	plugin string
	core.StateEntry
}

func entryKey(plugin, key string) []byte { return append(ownerKey(plugin), key...) }

// PluginState describes a plugin's state. Its Version is 0 if the plugin has none.
func (v *View) PluginState(plugin string) core.StateInfo { return pluginState(v.read(), plugin) }

// PluginStates yields the states that are not empty, by plugin.
func (v *View) PluginStates() iter.Seq[*core.StateInfo] {
	return tableStates.all(v.read(), nil)
}

// StateEntries yields a plugin's state by key. The caller must not change the values.
func (v *View) StateEntries(plugin string) iter.Seq[core.StateEntry] {
	return func(yield func(core.StateEntry) bool) {
		for stored := range tableEntries.all(v.read(), ownerKey(plugin)) {
			if !yield(stored.StateEntry) {
				return
			}
		}
	}
}

func pluginState(txn *memdb.Txn, plugin string) core.StateInfo {
	if known := tableStates.get(txn, ownerKey(plugin)); known != nil {
		return *known
	}
	return core.StateInfo{Plugin: plugin}
}

// checkStates returns why writeStates must not be called, or nil. The changes are sorted by plugin.
func (e *entry) checkStates(changes []core.StateChange) error {
	previous := ""
	for _, c := range changes {
		if c.Plugin <= previous || len(c.Plugin) > core.MaxNameBytes || strings.ContainsRune(c.Plugin, 0) {
			return core.Refuse(core.Invalid, "plugin_state_change_invalid", c.Plugin)
		}
		if err := e.checkState(c); err != nil {
			return err
		}
		previous = c.Plugin
	}
	return nil
}

func (e *entry) checkState(c core.StateChange) error {
	state, previous := pluginState(e.txn, c.Plugin), ""
	if state.Version != c.Base {
		return core.Refuse(core.Unavailable, "plugin_state_changed", c.Plugin)
	}
	for _, next := range c.Entries {
		if next.Key <= previous || len(next.Key) > core.MaxStateKeyBytes {
			return core.Refuse(core.Invalid, "plugin_state_key_invalid", next.Key, c.Plugin)
		}
		if old := tableEntries.get(e.txn, entryKey(c.Plugin, next.Key)); old != nil {
			state.Size -= old.Size()
		}
		state.Size, previous = state.Size+next.Size(), next.Key
	}
	if state.Size > core.MaxStateBytes {
		return core.Refuse(core.Exhausted, "plugin_state_too_large", c.Plugin, state.Size, core.MaxStateBytes)
	}
	return nil
}

func (e *entry) writeStates(changes []core.StateChange) {
	for _, c := range changes {
		state := pluginState(e.txn, c.Plugin)
		for _, next := range c.Entries {
			if old := tableEntries.get(e.txn, entryKey(c.Plugin, next.Key)); old != nil {
				state.Size -= old.Size()
				tableEntries.remove(e.txn, old)
			}
			if len(next.Value) > 0 {
				state.Size += next.Size()
				tableEntries.put(e.txn, &storedEntry{c.Plugin, next})
			}
		}
		if state.Size == 0 {
			e.clearState(c.Plugin)
			continue
		}
		state.Version, state.UpdatedAt = e.index, e.at
		tableStates.put(e.txn, &state)
	}
}

func (e *entry) clearState(plugin string) {
	if known := tableStates.get(e.txn, ownerKey(plugin)); known != nil {
		tableStates.remove(e.txn, known)
		tableEntries.removeAll(e.txn, ownerKey(plugin))
	}
}

// applyPlanWithState applies a plan together with its policy's state changes, or neither.
func (e *entry) applyPlanWithState(plan core.Plan) (core.Planned, error) {
	if err := e.checkStates(plan.State); err != nil {
		return core.Planned{}, err
	}
	e.writeStates(plan.State)
	return e.applyPlan(plan), nil
}

// updateJobsWithState keeps the admission rules' state changes only if the update changes a job.
func (e *entry) updateJobsWithState(c core.UpdateJobs) (core.Controlled, error) {
	if err := e.checkStates(c.State); err != nil {
		return core.Controlled{}, err
	}
	done, err := e.updateJobs(c)
	if err == nil && done.Changed > 0 {
		e.writeStates(c.State)
	}
	return done, err
}

func (b *restoration) addState(m *wire.PluginState) error {
	state := wire.ToPluginState(m)
	if state.Version == 0 || state.Size == 0 || state.Size > core.MaxStateBytes || strings.ContainsRune(state.Plugin, 0) {
		return fmt.Errorf("the state of plugin %.80q has an invalid name, version or size", state.Plugin)
	}
	state.Version = cmp.Or(b.renew, state.Version)
	b.stateBytesDue[state.Plugin] = state.Size
	return b.insert(stateRecord, tableStates, state.Plugin, &state)
}

func (b *restoration) addStateEntry(m *wire.StoredStateEntry) error {
	stored := &storedEntry{m.GetPlugin(), core.StateEntry{Key: string(m.GetEntry().GetKey()), Value: m.GetEntry().GetValue()}}
	size := stored.Size()
	if stored.Key == "" || len(stored.Key) > core.MaxStateKeyBytes || size == 0 || size > b.stateBytesDue[stored.plugin] {
		return fmt.Errorf("state key %.80q of plugin %.80q has an invalid size", stored.Key, stored.plugin)
	}
	if b.stateBytesDue[stored.plugin] -= size; b.stateBytesDue[stored.plugin] == 0 {
		delete(b.stateBytesDue, stored.plugin)
	}
	return b.insert(stateEntryRecord, tableEntries, string(entryKey(stored.plugin, stored.Key)), stored)
}
