// Package outbox queues work for automations: the events that follow from written records, and runs of commands.
package outbox

import (
	"iter"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Outbox is this part of the state machine for one log entry.
type Outbox struct {
	*db.Tx
}

// Events are derived from the records that an entry writes. They are kept only while an automation is active, until
// each has consumed them.

const eventsPerBatch = 256

// Automated reports whether any automation is active.
func (box *Outbox) Automated() bool {
	return box.Has(feature.Automations) && db.Cursors.First(box.Txn) != nil
}

// NoteJob adds the events that lead from one record of a job to the next. old is nil for a new record.
func (box *Outbox) NoteJob(old, job *core.Job) {
	note := func(kind string, attempt uint32) {
		box.Events = append(box.Events, core.AutomationEvent{Kind: kind, Job: job.ID, Attempt: attempt})
	}
	if old == nil {
		if old = (&core.Job{State: core.JobPending}); job.ArrayID == 0 || job.ArrayID == job.ID {
			note(core.EventSubmitted, 0)
		}
	}
	if old.State.Allocated() && (job.State == core.JobPending || job.Attempt != old.Attempt) {
		note(core.EventRequeued, old.Attempt)
		if ended := box.Tables.Attempts.Get(db.Triple{Major: box.Index, Middle: uint64(job.ID), Minor: uint64(old.Attempt)}); ended != nil {
			box.splitLastEvent(&ended.Job)
		}
	}
	renumbered := box.Has(feature.Ends) && job.Attempt%core.AttemptsBetweenRestores == 0 && job.StartedAt.IsZero()
	if job.Attempt != old.Attempt && !renumbered {
		note(core.EventStarted, job.Attempt)
	}
	if job.State.Terminal() && !old.State.Terminal() {
		note(core.EventEnded, job.Attempt)
		box.splitLastEvent(job)
	}
}

// splitLastEvent fixes the run time of the event of an attempt's end, if a late result may change its record, or if
// it is not billed.
func (box *Outbox) splitLastEvent(ended *core.Job) {
	if (box.Has(feature.Results) && db.MayHaveResult(ended)) || ended.Failed().Waived {
		event := &box.Events[len(box.Events)-1]
		event.Split, event.RunSeconds = true, db.Seconds(ended.BilledTime(box.At))
	}
}

// NoteNode is NoteJob for a node.
func (box *Outbox) NoteNode(old, node *core.Node) {
	if node.Awaited() {
		return
	}
	note := func(happened bool, kind, check, reason string) {
		if happened {
			box.Events = append(box.Events, core.AutomationEvent{Kind: kind, Node: node.Name, Check: check, Reason: reason})
		}
	}
	if old == nil {
		old = &core.Node{}
	}
	note(node.Down && !old.Down, core.EventNodeDown, "", node.DownReason)
	note(!node.Down && !node.Power.Asleep() && (old.Down || node.Agent != old.Agent), core.EventNodeUp, "", "")
	note(node.Drain && !old.Drain, core.EventDrained, "", node.DrainReason)
	note(!node.Drain && old.Drain, core.EventResumed, "", "")
	due := node.Power.Request == core.PowerDown && node.Jobs == 0 && old.Jobs > 0
	stepped := node.Power.State != old.Power.State || node.Power.Call == "" && old.Power.Call != ""
	note(stepped || due || node.Power.Request != old.Power.Request, core.EventPower, "", "")
	note(node.Power.Wanted && (!old.Power.Wanted || node.Power.Job != old.Power.Job), core.EventWanted, "", "")
	for _, o := range node.Objections {
		before := old.Objection(o.Check)
		note(before == nil || before.Closed != o.Closed, core.EventUnhealthy, o.Check, o.Reason)
	}
	for _, o := range old.Objections {
		note(node.Objection(o.Check) == nil, core.EventHealthy, o.Check, "")
	}
}

// StoreEvents writes the entry's events, and drops those that are consumed or too many.
func (box *Outbox) StoreEvents() {
	if !box.Has(feature.Automations) {
		return
	}
	next := NextEvent(box.Txn)
	for some := range slices.Chunk(box.Events, eventsPerBatch) {
		batch := &core.EventBatch{First: next, Index: box.Index, At: box.At, Events: some}
		db.EventBatches.Put(box.Txn, batch)
		next = batch.End()
	}
	needed := next
	for _, cursor := range db.Cursors.List(box.Txn, nil) {
		needed = min(needed, cursor.Next)
	}
	needed = max(needed, next-min(next, core.MaxAutomationEvents))
	for oldest := db.EventBatches.First(box.Txn); oldest != nil && oldest.End() <= needed; oldest = db.EventBatches.First(box.Txn) {
		db.EventBatches.Remove(box.Txn, oldest)
	}
}

// NextEvent returns the number that the next event gets.
func NextEvent(txn *memdb.Txn) (next uint64) {
	if last := db.EventBatches.Last(txn, nil); last != nil {
		return last.End()
	}
	for _, cursor := range db.Cursors.List(txn, nil) {
		next = max(next, cursor.Next)
	}
	return next
}

// EventsFrom yields the batches that have events with this number or a higher one.
func EventsFrom(txn *memdb.Txn, number uint64) iter.Seq[*core.EventBatch] {
	return db.EventBatches.From(txn, db.NumberKey(number+1))
}
