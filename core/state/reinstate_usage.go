package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

// Jobs have used what they have used, and the history keeps their records through a restore. So a cluster that restores
// its own snapshot keeps its present usage.

// keepUsage takes over the bills of now, and the state of each automation that keeps allowances and is active in both.
// killed has the events of the jobs that the restore ends.
func (e *entry) keepUsage(now *entry, killed []core.AutomationEvent) {
	e.flush()
	for _, b := range slices.Collect(records(e.tables.bills)) {
		e.wrote(e.tables.bills.remove(b.payer), nil)
	}
	for b := range records(now.tables.bills) {
		e.bills.put(b.payer, &bill{b.payer, now.billNow(b.Bill)}).Rate = 0
	}
	e.openBills()
	e.storeEvents()
	e.events = nil
	next := nextEvent(e.txn)
	for _, slot := range tableSlots.list(e.txn, slotKey(core.PluginAutomation, "")) {
		if !keepsAllowances(slot) || !keepsAllowances(now.slot(core.PluginAutomation, slot.Name)) {
			continue
		}
		e.keepLedger(now, slot.Name)
		cursor := *tableCursors.get(now.txn, []byte(slot.Name))
		for _, event := range slices.Concat(e.uncounted(now, &cursor), killed, []core.AutomationEvent{{Kind: core.EventRestored}}) {
			event.Slot = slot.Name
			e.events = append(e.events, event)
		}
		cursor.Next = next // it has counted the ends that the restored state repeats
		tableCursors.put(e.txn, &cursor)
	}
}

func keepsAllowances(slot *core.PluginSlot) bool {
	return slot != nil && slot.Name != core.ShadowSlot && slot.Active != nil &&
		slices.Contains(slot.Active.Grants, "action:"+core.ActionAllow)
}

// keepLedger takes over the state and the allowances of an automation.
func (e *entry) keepLedger(now *entry, name string) {
	e.clearState(name)
	change := core.StateChange{Plugin: name}
	for _, stored := range tableEntries.list(now.txn, ownerKey(name)) {
		change.Entries = append(change.Entries, stored.StateEntry)
	}
	e.writeStates([]core.StateChange{change})
	e.dropAllowances(name)
	for _, a := range tableAllowances.list(now.txn, nil) {
		if a.Slot == name {
			tableAllowances.put(e.txn, a)
		}
	}
}

// uncounted returns the ends, resets and results that an automation has not consumed in now.
func (e *entry) uncounted(now *entry, cursor *core.EventCursor) (events []core.AutomationEvent) {
	for batch := range eventsFrom(now.txn, cursor.Next) {
		for _, event := range batch.Events[max(cursor.Next, batch.First)-batch.First:] {
			switch ended := now.tables.chargedRecordOf(batch.Index, &event); {
			case event.Slot != "" && event.Slot != cursor.Slot:
			case event.Kind == core.EventUsageReset, event.Kind == core.EventResult:
				events = append(events, event)
			case ended != nil && (event.Kind == core.EventEnded || event.Kind == core.EventRequeued):
				if !event.Split { // two records can have its attempt number
					event.Split, event.RunSeconds = true, seconds(ended.Elapsed(e.at))
				}
				taken := e.tables.attempts.get(triple{e.index, uint64(ended.ID), uint64(ended.Attempt)})
				if taken != nil && taken.StartedAt.IsZero() && event.RunSeconds > 0 { // the cancellation after the run has its key
					e.wrote(record(e.tables.attempts.remove(attemptKey(ended))), nil)
					e.putRenewed(ended)
				}
				e.renewRecord(ended)
				events = append(events, event)
			}
		}
	}
	return events
}
