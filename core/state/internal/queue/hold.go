package queue

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/lifecycle"
)

// Hold keeps pending jobs from starting. What has not started of an array is held as
// one.
func (q *Queue) Hold(c core.HoldJobs) (core.Controlled, error) {
	if c.Hold == core.NotHeld {
		return core.Controlled{}, core.Refuse(core.Invalid, "hold_kind_missing")
	}
	by := db.Shorten(c.By, core.MaxNameBytes)
	var scope holdScope
	return q.controlJobs(c.JobSelection, by, control{
		begin:  scope.begin,
		refuse: func(job *core.Job) error { return q.holdable(job, scope, "held") },
		change: func(job *core.Job) bool {
			if job.State != core.JobPending {
				q.editNext(job.ID, func(next *core.NextAttempt) { next.Held, next.HeldBy = max(next.Held, c.Hold), by })
				return true
			}
			if job.Held >= c.Hold {
				return false
			}
			q.Jobs.Hold(q.EditJob(job.ID), c.Hold, by)
			return true
		},
	})
}

// Release undoes holds. It also lets a job start without a reservation that has ended.
func (q *Queue) Release(c core.ReleaseJobs) (core.Controlled, error) {
	var scope holdScope
	return q.controlJobs(c.JobSelection, c.By, control{
		begin: scope.begin,
		refuse: func(job *core.Job) error {
			if max(job.Held, job.Paused().Next.Held) == core.HeldByOperator && c.Owner != nil {
				return core.Refuse(core.Denied, "job_held_by_operator", job.DisplayID())
			}
			return q.holdable(job, scope, "released")
		},
		change: func(job *core.Job) bool {
			if job.State != core.JobPending {
				return q.releaseNext(job)
			}
			stranded := q.Reservations.LeaveEnded(job)
			if job.Held == core.NotHeld && !stranded {
				return false
			}
			job = q.EditJob(job.ID)
			job.Held = core.NotHeld
			q.Dependencies.NoteRelease(job)
			q.Dependencies.SetPendingReason(job)
			return true
		},
	})
}

// HolderOf returns who has held a job, followed by ": " and the reason if that was an automation.
func HolderOf(job *core.Job) string {
	by, found := strings.CutPrefix(job.Message, "held by ") // as levels below feature.Codes store it
	if job.Coded != (core.Message{}) {
		arguments, _ := job.Coded.Parts()
		by, found = strings.Join(arguments, ""), job.Coded.Code() == "held"
	}
	if !found {
		return ""
	}
	return by
}

// releaseNext removes the holds on the next attempt of a started job, and reports whether it had any.
func (q *Queue) releaseNext(job *core.Job) bool {
	requeuedHeld := job.State == core.JobCompleting && job.Held != core.NotHeld // in other states, that is a suspension
	if !requeuedHeld && job.Paused().Next.Held == core.NotHeld {
		return false
	}
	q.editNext(job.ID, func(next *core.NextAttempt) { next.Held, next.HeldBy = core.NotHeld, "" })
	if requeuedHeld {
		q.EditJob(job.ID).Held = core.NotHeld
	}
	return true
}

// holdScope says whether a reference also means running jobs. That of a whole array does not, nor does a filter.
type holdScope struct{ running bool }

func (s *holdScope) begin(ref core.JobRef, first *core.Job, _ bool) {
	s.running = ref.Index != nil || first.ArrayID != ref.ID
}

// holdable returns why a job cannot be held or released, or nil.
func (q *Queue) holdable(job *core.Job, scope holdScope, what string) error {
	named := q.Has(feature.NextAttempts) && db.HasProcesses(job) && scope.running
	if job.State == core.JobPending || named || lifecycle.Requeuing(job, q.Level, q.Job) {
		return nil
	}
	return core.Refuse(core.Conflict, "job_not_pending", job.DisplayID(), job.State, what)
}
