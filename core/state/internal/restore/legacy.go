package restore

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/outbox"
)

// restartAutomations drops the events and commands of a restored state, and tells its automations that events are
// lost. From feature.RestoredWork on, keepWork replaces it.
func (e *entry) restartAutomations() {
	db.Calls.RemoveAll(e.Txn, nil)
	next := outbox.NextEvent(e.Txn)
	for _, cursor := range db.Cursors.List(e.Txn, nil) {
		db.Cursors.Put(e.Txn, &core.EventCursor{Slot: cursor.Slot, Next: next})
		e.Events = []core.AutomationEvent{{Kind: core.EventLost}}
	}
}

// endWhatEnded ends the jobs whose attempt ran when the state was saved and is over now, and removes
// those that the state has forgotten. From feature.RestoredResults on, catchUp replaces it.
func (e *entry) endWhatEnded(now *entry) {
	for _, saved := range slices.Collect(e.Tables.Jobs.In(db.PhaseAllocated)) {
		present := now.Job(saved.ID)
		if present != nil && present.EndHeld() { // its agent has reported, and will not do so again
			present = present.AsEnded()
		}
		switch {
		case present != nil && present.Attempt == saved.Attempt && present.State.Allocated():
		case present != nil && present.Attempt == saved.Attempt && present.State.Terminal():
			job := e.EditJob(saved.ID)
			e.Jobs.EndAttempt(job, lifecycle.Decided(present.State, core.ReasonNone, core.Message{}))
			job.EndedAt, job.Reason, job.Message, job.Coded = present.EndedAt, present.Reason, present.Message, present.Coded
			job.ExitCode, job.Signal, job.Usage, job.CancelledBy = present.ExitCode, present.Signal, present.Usage, present.CancelledBy
		default:
			e.Jobs.EndAttempt(e.EditJob(saved.ID), lifecycle.Decided(core.JobNodeFail, core.ReasonNone, core.Message{}))
			e.Flush()
			e.ForgetJob(e.Job(saved.ID))
			if e.Has(feature.RestoredWork) { // that end was only the way to remove it
				e.Events = slices.DeleteFunc(e.Events, func(event core.AutomationEvent) bool { return event.Job == saved.ID })
			}
		}
	}
}
