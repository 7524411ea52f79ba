package state

import (
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// holdJobs keeps pending jobs from starting. What has not started of an array is held as
// one.
func (e *entry) holdJobs(c core.HoldJobs) (core.Controlled, error) {
	if c.Hold == core.NotHeld {
		return core.Controlled{}, core.Refuse(core.Invalid, "hold_kind_missing")
	}
	by := shorten(c.By, core.MaxNameBytes)
	var scope holdScope
	return e.controlJobs(c.JobSelection, by, control{
		begin:  scope.begin,
		refuse: func(job *core.Job) error { return e.holdable(job, scope, "held") },
		change: func(job *core.Job) bool {
			if job.State != core.JobPending {
				e.editNext(job.ID, func(next *core.NextAttempt) { next.Held, next.HeldBy = max(next.Held, c.Hold), by })
				return true
			}
			if job.Held >= c.Hold {
				return false
			}
			e.hold(e.editJob(job.ID), c.Hold, by)
			return true
		},
	})
}

// releaseJobs undoes holds.
func (e *entry) releaseJobs(c core.ReleaseJobs) (core.Controlled, error) {
	var scope holdScope
	return e.controlJobs(c.JobSelection, c.By, control{
		begin: scope.begin,
		refuse: func(job *core.Job) error {
			if max(job.Held, job.Paused().Next.Held) == core.HeldByOperator && c.Owner != nil {
				return core.Refuse(core.Denied, "job_held_by_operator", job.DisplayID())
			}
			return e.holdable(job, scope, "released")
		},
		change: func(job *core.Job) bool {
			if job.State != core.JobPending {
				return e.releaseNext(job)
			}
			if job.Held == core.NotHeld {
				return false
			}
			job = e.editJob(job.ID)
			job.Held = core.NotHeld
			e.noteRelease(job)
			e.tell(job)
			return true
		},
	})
}

// noteRelease restarts the age of a staged record that is pending.
func (e *entry) noteRelease(job *core.Job) {
	if e.has(feature.ReleaseTimes) {
		old := job.Paused()
		job.SetPause(core.Pause{Released: e.at, Recovery: old.Recovery, Backoff: old.Backoff, Freed: old.Freed})
	}
}

// hold holds a staged record that is pending.
func (e *entry) hold(job *core.Job, kind core.Hold, by string) {
	job.Held = kind
	e.explain(job, kind.Reason(), core.NewMessage("held", by))
}

// holderOf returns who has held a job, followed by ": " and the reason if that was an automation.
func holderOf(job *core.Job) string {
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
func (e *entry) releaseNext(job *core.Job) bool {
	requeuedHeld := job.State == core.JobCompleting && job.Held != core.NotHeld // in other states, that is a suspension
	if !requeuedHeld && job.Paused().Next.Held == core.NotHeld {
		return false
	}
	e.editNext(job.ID, func(next *core.NextAttempt) { next.Held, next.HeldBy = core.NotHeld, "" })
	if requeuedHeld {
		e.editJob(job.ID).Held = core.NotHeld
	}
	return true
}

// holdScope says whether a reference also means running jobs. That of a whole array does not, nor does a filter.
type holdScope struct{ running bool }

func (s *holdScope) begin(ref core.JobRef, jobs []*core.Job) {
	s.running = ref.Index != nil || jobs[0].ArrayID != ref.ID
}

// holdable returns why a job cannot be held or released, or nil.
func (e *entry) holdable(job *core.Job, scope holdScope, what string) error {
	named := e.has(feature.NextAttempts) && hasProcesses(job) && scope.running
	if job.State == core.JobPending || named || requeuing(job, e.level, e.job) {
		return nil
	}
	return core.Refuse(core.Conflict, "job_not_pending", job.DisplayID(), job.State, what)
}
