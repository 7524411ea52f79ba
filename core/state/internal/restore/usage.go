package restore

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// Jobs have used what they have used, and the history keeps their records through a restore. So a cluster that restores
// its own snapshot keeps its present usage.

// keepUsage takes over the bills of now, and the state of each automation that keeps allowances and is active in both.
// killed has the events of the jobs that the restore ends.
func (e *entry) keepUsage(now *entry, killed []core.AutomationEvent) {
	e.Flush()
	for _, b := range slices.Collect(db.Records(e.Tables.Bills)) {
		e.Rehash(e.Tables.Bills.Remove(b.Payer), nil)
	}
	for b := range db.Records(now.Tables.Bills) {
		e.StagedBills.Put(b.Payer, &db.Bill{Payer: b.Payer, Bill: now.Usage.BillNow(b.Bill)}).Rate = 0
	}
	e.Usage.OpenBills()
	e.Outbox.StoreEvents()
	e.Events = nil
	next := outbox.NextEvent(e.Txn)
	for _, slot := range db.Slots.List(e.Txn, db.SlotKey(core.PluginAutomation, "")) {
		if !keepsAllowances(slot) || !keepsAllowances(now.Plugins.Slot(core.PluginAutomation, slot.Name)) {
			continue
		}
		e.keepLedger(now, slot.Name)
		cursor := *db.Cursors.Get(now.Txn, []byte(slot.Name))
		for _, event := range slices.Concat(e.uncounted(now, &cursor), killed, []core.AutomationEvent{{Kind: core.EventRestored}}) {
			event.Slot = slot.Name
			e.Events = append(e.Events, event)
		}
		cursor.Next = next // it has counted the ends that the restored state repeats
		db.Cursors.Put(e.Txn, &cursor)
	}
}

func keepsAllowances(slot *core.PluginSlot) bool {
	return slot != nil && slot.Name != core.ShadowSlot && slot.Active != nil &&
		slices.Contains(slot.Active.Grants, "action:"+core.ActionAllow)
}

// keepLedger takes over the state and the allowances of an automation.
func (e *entry) keepLedger(now *entry, name string) {
	e.Plugins.ClearState(name)
	change := core.StateChange{Plugin: name}
	for _, stored := range db.StateEntries.List(now.Txn, db.OwnerKey(name)) {
		change.Entries = append(change.Entries, stored.StateEntry)
	}
	e.Plugins.WriteStates([]core.StateChange{change})
	e.Usage.DropAllowances(name)
	for _, a := range db.Allowances.List(now.Txn, nil) {
		if a.Slot == name {
			db.Allowances.Put(e.Txn, a)
		}
	}
}

// uncounted returns the ends, resets and results that an automation has not consumed in now.
func (e *entry) uncounted(now *entry, cursor *core.EventCursor) (events []core.AutomationEvent) {
	for batch := range outbox.EventsFrom(now.Txn, cursor.Next) {
		for _, event := range batch.Events[max(cursor.Next, batch.First)-batch.First:] {
			switch ended := now.Tables.ChargedRecordOf(batch.Index, &event); {
			case event.Slot != "" && event.Slot != cursor.Slot:
			case event.Kind == core.EventUsageReset, event.Kind == core.EventResult:
				events = append(events, event)
			case ended != nil && (event.Kind == core.EventEnded || event.Kind == core.EventRequeued):
				if !event.Split { // two records can have its attempt number
					event.Split, event.RunSeconds = true, db.Seconds(ended.BilledTime(e.At))
				}
				taken := e.Tables.Attempts.Get(db.Triple{Major: e.Index, Middle: uint64(ended.ID), Minor: uint64(ended.Attempt)})
				if taken != nil && taken.StartedAt.IsZero() && event.RunSeconds > 0 { // the cancellation after the run has its key
					e.Rehash(db.OrNil(e.Tables.Attempts.Remove(db.AttemptKey(ended))), nil)
					e.putRenewed(ended)
				}
				e.renewRecord(ended)
				events = append(events, event)
			}
		}
	}
	return events
}
