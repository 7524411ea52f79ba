package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// MaxDroppedLines bounds core.Restored.DroppedWork. The audit log has the rest.
const MaxDroppedLines = 100

// restoredWork moves the unfinished work of automations into the restored state e, from the snapshot and from the
// state now that it replaces.
type restoredWork struct {
	e, now  *entry
	foreign bool
	dropped []string
}

// keepWork is the last step of a restore. It returns what it has dropped, one item on each line.
func (e *entry) keepWork(now *entry, foreign bool) string {
	w := restoredWork{e: e, now: now, foreign: foreign}
	for _, batch := range db.EventBatches.List(e.Txn, nil) {
		renewed := *batch
		renewed.Index = e.Index // like the records of its jobs
		db.EventBatches.Put(e.Txn, &renewed)
	}
	w.reviewSavedCalls()
	w.keepPresentCalls()
	w.keepPresentEvents()
	for _, call := range db.EndedCalls.List(now.Txn, nil) {
		db.EndedCalls.Put(e.Txn, call)
	}
	if e.Outbox.Automated() {
		e.Events = append(e.Events, core.AutomationEvent{Kind: core.EventRestored})
	} else {
		e.Events = nil
	}
	if more := len(w.dropped) - MaxDroppedLines; more > 0 {
		w.dropped = append(w.dropped[:MaxDroppedLines], fmt.Sprintf("%d more", more))
	}
	return strings.Join(w.dropped, "\n")
}

// reviewSavedCalls keeps the snapshot's commands, except those that were meant for a node or a job as it was then.
func (w *restoredWork) reviewSavedCalls() {
	for _, call := range db.Calls.List(w.e.Txn, nil) {
		present := db.Calls.Get(w.now.Txn, []byte(call.ID))
		queuedNow := call.ID > w.e.Outbox.CallID(0)
		if call.Nodes == "" && call.Job == 0 || call.Command == core.EndCommand || present != nil && *present == *call || queuedNow {
			continue
		}
		db.Calls.Remove(w.e.Txn, call)
		if call.Tag != "" { // the restored plugin state waits for it
			reason, coded := w.e.StoredMessage(core.NewMessage("dropped_by_restore"))
			w.e.Events = append(w.e.Events, core.AutomationEvent{
				Kind: core.EventResult, Slot: call.Slot, Tag: call.Tag, Nodes: call.Nodes, ExitCode: -1, Reason: reason, Coded: coded,
			})
		}
		if w.foreign { // this cluster's own have finished since the save
			w.dropCall(call)
		}
	}
}

// keepPresentCalls takes over the unfinished commands that the restored automations have the grants for.
func (w *restoredWork) keepPresentCalls() {
	for _, call := range db.Calls.List(w.now.Txn, nil) {
		switch saved := db.Calls.Get(w.e.Txn, []byte(call.ID)); {
		case saved != nil && *saved == *call, call.Command == core.EndCommand:
		case saved != nil && !w.foreign: // it was replayed
		case !w.mayRun(call):
			w.dropCall(call)
		case saved != nil: // the other cluster has used the same ID
			w.e.Outbox.AddCall(*call)
		default:
			db.Calls.Put(w.e.Txn, call)
		}
	}
}

func (w *restoredWork) mayRun(call *core.CommandCall) bool {
	if call.Slot == "" {
		return true
	}
	action := core.Action{Kind: core.ActionRun, Command: call.Command, OnNode: call.OnNode}
	if call.Internal() {
		if job := w.now.Job(call.Job); job == nil || w.e.sameJob(call.Job, job) == nil {
			return false
		}
		action = core.Action{Kind: core.ActionNotify}
	}
	if call.Command == core.SignalCommand {
		action.Kind = core.ActionSignal
	}
	slot := w.e.Plugins.Slot(core.PluginAutomation, call.Slot)
	return slot != nil && slot.Active != nil && slices.Contains(slot.Active.Grants, action.Grants()[0])
}

// keepPresentEvents takes over the results of commands and the ends of jobs that an automation has not consumed.
// The events of nodes follow from the difference between the two states.
func (w *restoredWork) keepPresentEvents() {
	w.now.Outbox.StoreEvents() // of this entry's earlier commands
	cursors := db.Cursors.List(w.now.Txn, nil)
	for _, batch := range db.EventBatches.List(w.now.Txn, nil) {
		for i, event := range batch.Events {
			var kept, removed []string // the automations that wait for it
			for _, cursor := range cursors {
				switch {
				case cursor.Next > batch.First+uint64(i) || cursor.Slot == core.ShadowSlot:
				case db.Cursors.Get(w.e.Txn, []byte(cursor.Slot)) != nil:
					kept = append(kept, cursor.Slot)
				default:
					removed = append(removed, cursor.Slot)
				}
			}
			switch {
			case event.Kind == core.EventResult && slices.Contains(kept, event.Slot):
				w.e.Events = append(w.e.Events, event)
			case event.Kind == core.EventEnded || event.Kind == core.EventRequeued:
				w.keepJobEnd(event, w.now.Tables.RecordOf(batch.Index, &event), kept, removed)
			}
		}
	}
}

func (w *restoredWork) keepJobEnd(event core.AutomationEvent, ended *core.Job, kept, removed []string) {
	if ended == nil {
		return
	}
	restored := w.e.sameJob(ended.ID, ended)
	known := restored != nil && restored.Attempt >= ended.Attempt // its events follow from the restored state
	if !known && len(kept) > 0 {
		if w.e.renewRecord(ended) {
			w.e.Events = append(w.e.Events, event)
		} else {
			removed = append(removed, kept...)
		}
	}
	for _, slot := range removed {
		w.drop(slot, strings.Join([]string{"job", ended.DisplayID(), "event=" + event.Kind}, " "))
	}
}

// renewRecord moves a replaced job's record to this entry's index, where its event finds it. It reports false if
// another cluster's job has the same ID and attempt.
func (e *entry) renewRecord(ended *core.Job) bool {
	renewed := &db.Attempt{Job: *ended}
	renewed.ModifyIndex = e.Index
	if taken := e.Tables.Attempts.Get(db.AttemptKey(&renewed.Job)); taken != nil {
		return taken.SubmittedAt.Equal(ended.SubmittedAt)
	}
	old := e.Tables.Attempts.Remove(db.AttemptKey(ended))
	if old != nil {
		e.Rehash(old, nil)
		e.PutAttempt(renewed)
	}
	return old != nil
}

func (w *restoredWork) dropCall(call *core.CommandCall) {
	action := core.Action{Job: call.Job, Command: call.Command}
	action.Nodes, _ = core.ExpandHosts(call.Nodes) // FoldHosts has made the list
	w.drop(call.Slot, strings.Join([]string{action.Describe(), "key=" + call.ID}, " "))
}

// drop lists work by its fields, not in a sentence: the audit log and the receipt of the restore store the text.
func (w *restoredWork) drop(slot, what string) {
	user := db.RequeuedByController
	if slot != "" {
		user = core.PluginUserPrefix + slot
	}
	w.dropped = append(w.dropped, user+": "+what)
	w.e.Receipts.RecordEvents([]core.AuditEvent{{User: user, Call: "Automation.drop", Target: what, Coded: core.NewMessage("dropped_by_restore"), Automatic: true}})
}
