package state

import (
	"iter"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// Annotator returns the installed automation whose annotations have the form of a hint, or "".
func (v *View) Annotator(hint string) string {
	key, _, _ := strings.Cut(hint, "=")
	for p := range v.Plugins() {
		if p.Kind == core.PluginAutomation && strings.HasPrefix(key, p.Name+".") {
			return p.Name
		}
	}
	return ""
}

// Granted reports whether an active automation may take a kind of action.
func (v *View) Granted(action string) bool { return outbox.Granted(v.state.Read(), action) }

// CommandCalls yields the unfinished runs of named commands, oldest first.
func (v *View) CommandCalls() iter.Seq[*core.CommandCall] {
	return db.Calls.All(v.state.Read(), nil)
}

// Blamers returns the active automations that can blame nodes.
func (v *View) Blamers() (names []string) {
	for _, slot := range v.ActiveSlots(core.PluginAutomation) {
		if slices.Contains(slot.Active.Grants, "action:"+core.ActionBlame) {
			names = append(names, slot.Name)
		}
	}
	return names
}

// CommandCall returns an unfinished run, or nil.
func (v *View) CommandCall(id string) *core.CommandCall {
	return db.Calls.Get(v.state.Read(), []byte(id))
}

// EventCursor returns the position of the automation in a slot, or nil if none is active.
func (v *View) EventCursor(slot string) *core.EventCursor {
	return db.Cursors.Get(v.state.Read(), []byte(slot))
}

// NextEvent returns the number that the next event gets.
func (v *View) NextEvent() uint64 { return outbox.NextEvent(v.state.Read()) }

// EventsFrom yields the batches that have events with this number or a higher one.
func (v *View) EventsFrom(number uint64) iter.Seq[*core.EventBatch] {
	return outbox.EventsFrom(v.state.Read(), number)
}

// ConsumedIndex returns the log index up to which every automation has consumed the events.
func (v *View) ConsumedIndex() uint64 {
	if oldest := db.EventBatches.First(v.state.Read()); oldest != nil {
		return oldest.Index - 1
	}
	return v.state.Index
}

// EndedCalls yields the failed and skipped runs that are kept, oldest first.
func (v *View) EndedCalls() iter.Seq[*core.CommandCall] {
	return db.EndedCalls.All(v.state.Read(), nil)
}
