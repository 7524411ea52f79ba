package state

import (
	"iter"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
	"github.com/rowelhq/rowel/core/state/internal/restore"
)

// AttemptsEndedSince yields the attempts that ended above index and whose jobs were queued
// again, as records that are over, in the order of their ends. Those that were forgotten do
// not appear.
func (v *View) AttemptsEndedSince(index uint64) iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for key, ended := range v.state.Tables.Attempts.From(db.Triple{Major: index}) {
			if key.Major > index && !yield(&ended.Job) {
				return
			}
		}
	}
}

// EndedAttempt returns the record of an attempt that ended in the entry with this index, or nil if it is forgotten.
func (v *View) EndedAttempt(index uint64, id core.JobID, number uint32) *core.Job {
	return v.state.Tables.RecordOf(index, &core.AutomationEvent{Job: id, Attempt: number})
}

// RecordOf is EndedAttempt for an event of the entry with this index.
func (v *View) RecordOf(index uint64, event *core.AutomationEvent) *core.Job {
	return v.state.Tables.ChargedRecordOf(index, event)
}

// PresumedLost returns the NODE_FAIL record that a report would replace, or nil. Only the record's first node knows
// the result.
func (v *View) PresumedLost(report core.JobReport) *core.Job {
	if !lifecycle.MayBeLateResult(report, v.Level()) {
		return nil
	}
	return lifecycle.PresumedLost(v.state.Tables, v.Level(), report)
}

// IsOwnResult reports whether a script ran and ended without an order from the controllers or a shutdown.
func IsOwnResult(report core.JobReport) bool { return lifecycle.IsOwnResult(report) }

// EndedByRebuild turns the launch of an attempt that a rebuilt cluster lacks into a record for core.RecoverJobs.
func EndedByRebuild(launched *core.Job) *core.Job { return restore.EndedByRebuild(launched) }

// StartedOnce is EndedByRebuild for a pending job with --no-requeue, which is known to have run on some nodes at a time.
// It returns nil for any other job, and for nil.
func StartedOnce(pending *core.Job, attempt uint32, at time.Time, nodes []string) *core.Job {
	return restore.StartedOnce(pending, attempt, at, nodes)
}

// Unsettled yields the records of a snapshot that the history may know better: attempts that had not ended, or whose
// end was only presumed.
func (v *View) Unsettled() iter.Seq[*core.Job] {
	return func(yield func(*core.Job) bool) {
		for job := range db.Records(v.state.Tables.Jobs.ByID) {
			if restore.Unsettled(v.state.Tables, job) && !yield(job) {
				return
			}
		}
		for ended := range db.Records(v.state.Tables.Attempts) {
			if db.MayHaveResult(&ended.Job) && !yield(&ended.Job) {
				return
			}
		}
	}
}

// StepsSince yields the buffered steps that were recorded above index, in log order. They must not be changed.
func (v *View) StepsSince(index uint64) iter.Seq[core.StepBatch] {
	return func(yield func(core.StepBatch) bool) {
		for batch := range db.Since(v.state.Tables.Steps, index+1) {
			if !yield(batch.StepBatch) {
				return
			}
		}
	}
}

// DroppedStepsSince reports whether steps recorded above index were dropped to make room for newer ones.
func (v *View) DroppedStepsSince(index uint64) bool {
	for oldest := range db.Records(v.state.Tables.Steps) {
		return oldest.Previous > index
	}
	return false
}
