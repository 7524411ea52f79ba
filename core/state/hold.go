package state

import (
	"strings"

	"github.com/rowelhq/rowel/core"
)

// holdJobs keeps pending jobs from starting. What has not started of an array is held as
// one.
func (e *entry) holdJobs(c core.HoldJobs) (core.Controlled, error) {
	if c.Hold == core.NotHeld {
		return core.Controlled{}, core.Refuse(core.Invalid, "hold_kind_missing")
	}
	by := shorten(c.By, core.MaxNameBytes)
	return e.controlJobs(c.JobSelection, by, control{
		refuse: func(job *core.Job) error { return onlyPending(job, "held") },
		change: func(job *core.Job) bool {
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
	return e.controlJobs(c.JobSelection, c.By, control{
		refuse: func(job *core.Job) error {
			if job.Held == core.HeldByOperator && c.Owner != nil {
				return core.Refuse(core.Denied, "job_held_by_operator", job.DisplayID())
			}
			return onlyPending(job, "released")
		},
		change: func(job *core.Job) bool {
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

// levelOfReleaseTimes is the feature level from which a job's age counts from the end of its last hold or dependency.
const levelOfReleaseTimes = 5

// noteRelease restarts the age of a staged record that is pending.
func (e *entry) noteRelease(job *core.Job) {
	if e.level >= levelOfReleaseTimes {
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
	by, found := strings.CutPrefix(job.Message, "held by ") // as levels below core.CodesLevel store it
	if job.Coded != (core.Message{}) {
		arguments, _ := job.Coded.Parts()
		by, found = strings.Join(arguments, ""), job.Coded.Code() == "held"
	}
	if !found {
		return ""
	}
	return by
}

func onlyPending(job *core.Job, what string) error {
	if job.State == core.JobPending {
		return nil
	}
	return core.Refuse(core.Conflict, "job_not_pending", job.DisplayID(), job.State, what)
}
