package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Events are derived from the records that an entry writes. They are kept only while an automation is active, until
// each has consumed them.

const eventsPerBatch = 256

// automated reports whether any automation is active.
func (e *entry) automated() bool {
	return e.has(feature.Automations) && tableCursors.first(e.txn) != nil
}

// noteJob adds the events that lead from one record of a job to the next. old is nil for a new record.
func (e *entry) noteJob(old, job *core.Job) {
	note := func(kind string, attempt uint32) {
		e.events = append(e.events, core.AutomationEvent{Kind: kind, Job: job.ID, Attempt: attempt})
	}
	if old == nil {
		if old = (&core.Job{State: core.JobPending}); job.ArrayID == 0 || job.ArrayID == job.ID {
			note(core.EventSubmitted, 0)
		}
	}
	if old.State.Allocated() && (job.State == core.JobPending || job.Attempt != old.Attempt) {
		note(core.EventRequeued, old.Attempt)
		if ended := e.tables.attempts.get(triple{e.index, uint64(job.ID), uint64(old.Attempt)}); ended != nil {
			e.splitLastEvent(&ended.Job)
		}
	}
	renumbered := e.has(feature.Ends) && job.Attempt%core.AttemptsBetweenRestores == 0 && job.StartedAt.IsZero()
	if job.Attempt != old.Attempt && !renumbered {
		note(core.EventStarted, job.Attempt)
	}
	if job.State.Terminal() && !old.State.Terminal() {
		note(core.EventEnded, job.Attempt)
		e.splitLastEvent(job)
	}
}

// splitLastEvent fixes the run time of the event of an attempt's end, if a late result may change its record.
func (e *entry) splitLastEvent(ended *core.Job) {
	if e.has(feature.Results) && mayHaveResult(ended) {
		event := &e.events[len(e.events)-1]
		event.Split, event.RunSeconds = true, seconds(ended.Elapsed(e.at))
	}
}

// noteNode is noteJob for a node.
func (e *entry) noteNode(old, node *core.Node) {
	note := func(happened bool, kind, check, reason string) {
		if happened {
			e.events = append(e.events, core.AutomationEvent{Kind: kind, Node: node.Name, Check: check, Reason: reason})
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
		note(old.Objection(o.Check) == nil, core.EventUnhealthy, o.Check, o.Reason)
	}
	for _, o := range old.Objections {
		note(node.Objection(o.Check) == nil, core.EventHealthy, o.Check, "")
	}
}

// storeEvents writes the entry's events, and drops those that are consumed or too many.
func (e *entry) storeEvents() {
	if !e.has(feature.Automations) {
		return
	}
	next := nextEvent(e.txn)
	for some := range slices.Chunk(e.events, eventsPerBatch) {
		batch := &core.EventBatch{First: next, Index: e.index, At: e.at, Events: some}
		tableBatches.put(e.txn, batch)
		next = batch.End()
	}
	needed := next
	for _, cursor := range tableCursors.list(e.txn, nil) {
		needed = min(needed, cursor.Next)
	}
	needed = max(needed, next-min(next, core.MaxAutomationEvents))
	for oldest := tableBatches.first(e.txn); oldest != nil && oldest.End() <= needed; oldest = tableBatches.first(e.txn) {
		tableBatches.remove(e.txn, oldest)
	}
}

// nextEvent returns the number that the next event gets.
func nextEvent(txn *memdb.Txn) (next uint64) {
	if last := tableBatches.last(txn, nil); last != nil {
		return last.End()
	}
	for _, cursor := range tableCursors.list(txn, nil) {
		next = max(next, cursor.Next)
	}
	return next
}

// EventCursor returns the position of the automation in a slot, or nil if none is active.
func (v *View) EventCursor(slot string) *core.EventCursor {
	return tableCursors.get(v.read(), []byte(slot))
}

// NextEvent returns the number that the next event gets.
func (v *View) NextEvent() uint64 { return nextEvent(v.read()) }

// EventsFrom yields the batches that have events with this number or a higher one.
func (v *View) EventsFrom(number uint64) iter.Seq[*core.EventBatch] {
	return eventsFrom(v.read(), number)
}

// ConsumedIndex returns the log index up to which every automation has consumed the events.
func (v *View) ConsumedIndex() uint64 {
	if oldest := tableBatches.first(v.read()); oldest != nil {
		return oldest.Index - 1
	}
	return v.index
}

// EndedAttempt returns the record of an attempt that ended in the entry with this index, or nil if it is forgotten.
func (v *View) EndedAttempt(index uint64, id core.JobID, number uint32) *core.Job {
	return v.tables.recordOf(index, &core.AutomationEvent{Job: id, Attempt: number})
}

// RecordOf is EndedAttempt for an event of the entry with this index.
func (v *View) RecordOf(index uint64, event *core.AutomationEvent) *core.Job {
	return v.tables.chargedRecordOf(index, event)
}

// chargedRecordOf is recordOf, except that the event of a run never gets the record of a job that was cancelled while it
// waited after that run.
func (t tables) chargedRecordOf(index uint64, event *core.AutomationEvent) *core.Job {
	job := t.recordOf(index, event)
	ofRun := event.Kind == core.EventRequeued || event.RunSeconds > 0 || !event.Split && job != nil && job.ModifyIndex > index
	if job != nil && job.StartedAt.IsZero() && ofRun {
		return cmp.Or(t.findAttempt(event.Job, event.Attempt), job)
	}
	return job
}

func (t tables) recordOf(index uint64, event *core.AutomationEvent) *core.Job {
	job := t.jobs.ids.get(event.Job)
	if job != nil && (!job.State.Terminal() || job.Attempt != event.Attempt) {
		job = nil
	}
	// A job that was cancelled while it waited after a requeue has two records with one attempt number.
	if job != nil && event.Kind == core.EventEnded && job.ModifyIndex == index {
		return job
	}
	if ended := t.attempts.get(triple{index, uint64(event.Job), uint64(event.Attempt)}); ended != nil {
		return &ended.Job
	}
	if job != nil {
		return job
	}
	return t.findAttempt(event.Job, event.Attempt) // a later entry has changed it
}

// eventsFrom yields the batches that have events with this number or a higher one.
func eventsFrom(txn *memdb.Txn, number uint64) iter.Seq[*core.EventBatch] {
	return tableBatches.from(txn, numberKey(number+1))
}
