package restore

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// recordReplaced gives the history a record of every job and attempt of now that the restored state e lacks.
// It returns how many of them were running.
func (e *entry) recordReplaced(now *entry, by string) (stopped uint64) {
	for ended := range db.Records(now.Tables.Attempts) {
		e.keepRecord(ended.Job) // a controller may not have written it yet
	}
	for job := range db.Records(now.Tables.Jobs.ByID) {
		restored := e.sameJob(job.ID, job)
		switch {
		case job.State.Terminal():
			e.keepRecord(*job)
		case job.State == core.JobPending && e.requeues(job):
		case job.State.Allocated() && restored != nil && restored.Attempt == job.Attempt && restored.State != core.JobPending:
		default:
			ended := e.endedByRestore(*job, by)
			if e.Job(job.ID) != nil && restored == nil {
				// Another cluster's job has this ID. The history tells them apart by an attempt that no job reaches.
				ended.Attempt = e.Restores*core.AttemptsBetweenRestores - 1
			}
			if e.keepRecord(ended) && e.Has(feature.RestoredWork) {
				event := core.AutomationEvent{Kind: core.EventEnded, Job: ended.ID, Attempt: ended.Attempt}
				if ended.QueuedAgain() {
					event.Kind = core.EventRequeued
				}
				e.Events = append(e.Events, event)
			}
			if job.State.Allocated() {
				stopped++
			}
		}
	}
	return stopped
}

// sameJob returns the record with an ID if it comes from the same submission as job.
func (e *entry) sameJob(id core.JobID, job *core.Job) *core.Job {
	if found := e.Job(id); found != nil && found.SubmittedAt.Equal(job.SubmittedAt) && found.Spec.User == job.Spec.User {
		return found
	}
	return nil
}

// requeues reports whether the restored state has the job pending, by itself or as part of its array.
func (e *entry) requeues(job *core.Job) bool {
	if own := e.sameJob(job.ID, job); own != nil {
		return own.State == core.JobPending
	}
	array := e.sameJob(job.ArrayID, job)
	return array != nil && array.State == core.JobPending && array.ArrayPending.Contains(job.ArrayIndex)
}

func (e *entry) endedByRestore(job core.Job, by string) core.Job {
	by = cmp.Or(db.Shorten(by, core.MaxNameBytes), "controller")
	if e.requeues(&job) {
		job.State, job.CancelledBy, job.RequeuedBy = core.JobRequeued, "", by
	} else {
		job.State, job.CancelledBy, job.RequeuedBy = core.JobCancelled, cmp.Or(job.CancelledBy, by), ""
	}
	end := lifecycle.Decided(job.State, core.ReasonNone, core.NewMessage("ended_by_restore"))
	end.ExitCode, end.Signal = job.ExitCode, job.Signal
	e.Jobs.SetResult(&job, end)
	e.Jobs.Renumber(&job)
	job.EndedAt, job.ModifyIndex = e.At, e.Index
	job.Held, job.Awaits, job.ArrayRunning = core.NotHeld, nil, 0
	return job
}

// keepRecord holds a finished record for the history, unless the restored state has that attempt. It reports whether
// it has added the record.
func (e *entry) keepRecord(job core.Job) bool {
	own := e.Job(job.ID)
	if own != nil && own.Attempt == job.Attempt && own.StartedAt.IsZero() == job.StartedAt.IsZero() {
		return false
	}
	if e.Tables.Attempts.Get(db.Triple{Major: e.Index, Middle: uint64(job.ID), Minor: uint64(job.Attempt)}) != nil {
		return false
	}
	e.PutAttempt(&db.Attempt{Job: job})
	return true
}
