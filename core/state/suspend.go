package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// suspendJobs stops running jobs until somebody resumes them. One that is suspended because
// it makes way for another then stays so when that is over.
func (e *entry) suspendJobs(c core.SuspendJobs) (core.Controlled, error) {
	by := shorten(c.By, core.MaxNameBytes)
	return e.controlJobs(c.JobSelection, by, control{
		whole: always,
		refuse: func(job *core.Job) error {
			if job.State == core.JobRunning || job.State == core.JobSuspended {
				return onlyOperators(&c.JobSelection)
			}
			return core.Refuse(core.Conflict, "suspend_not_running", job.DisplayID(), job.State)
		},
		change: func(job *core.Job) bool {
			if job.Held != core.NotHeld {
				return false
			}
			for _, id := range e.withComponents(job) {
				job := e.editJob(id)
				if job.State == core.JobRunning {
					e.suspend(job)
				}
				job.Held = core.HeldByOperator
				e.explain(job, job.Reason, core.NewMessage("suspended", by))
			}
			return true
		},
	})
}

// resumeJobs lets suspended jobs run on. Those whose CPUs others have wait for them.
func (e *entry) resumeJobs(c core.ResumeJobs) (core.Controlled, error) {
	return e.controlJobs(c.JobSelection, c.By, control{
		whole: always,
		refuse: func(job *core.Job) error {
			if job.State != core.JobSuspended {
				return core.Refuse(core.Conflict, "resume_not_suspended", job.DisplayID(), job.State)
			}
			return onlyOperators(&c.JobSelection)
		},
		change: func(job *core.Job) bool {
			if job.Held == core.NotHeld {
				return false
			}
			for _, id := range e.withComponents(job) {
				job := e.editJob(id)
				job.Held = core.NotHeld
				e.explain(job, job.Reason, core.NewMessage("resume_pending"))
			}
			return true // resumeSuspended does the rest
		},
	})
}

// onlyOperators refuses what would let users keep the memory of nodes from others while
// their jobs do nothing.
func onlyOperators(s *core.JobSelection) error {
	if s.Owner == nil {
		return nil
	}
	return core.Refuse(core.Denied, "suspend_needs_operator")
}

// suspend frees the CPUs of a staged record that runs.
func (e *entry) suspend(job *core.Job) {
	e.transition(job, core.JobSuspended)
	e.charge(job, ends)
	for _, placement := range job.Placements {
		e.editNode(placement.Node).Allocated.CPUs -= placement.CPUs
	}
	pause := job.Paused()
	pause.Since, pause.Unbilled = e.at, e.has(feature.Budgets)
	job.SetPause(pause)
	e.charge(job, starts)
}

// resumeSuspended lets all suspended jobs run on that are not held and whose CPUs are free,
// unless those were freed for a pending job. Nothing may be staged.
func (e *entry) resumeSuspended() {
	if e.counts.Of(core.JobSuspended) == 0 {
		return
	}
	allocated := slices.Collect(e.tables.jobs.in(phaseAllocated))
	preemptors := e.waitingPreemptors(allocated)
	waits := func(id core.JobID) bool {
		job := e.job(id)
		return job.State != core.JobSuspended || job.Held != core.NotHeld || preemptors[job.Paused().PreemptedBy] || !e.hasCPUsFor(job)
	}
	for _, job := range allocated {
		if job.State != core.JobSuspended {
			continue
		}
		if ids := e.withComponents(job); !slices.ContainsFunc(ids, waits) {
			for _, id := range ids {
				e.resume(e.editJob(id))
			}
		}
	}
	e.flush()
}

// resume gives a staged record that is suspended its CPUs back.
func (e *entry) resume(job *core.Job) {
	e.transition(job, core.JobRunning)
	for _, placement := range job.Placements {
		e.editNode(placement.Node).Allocated.CPUs += placement.CPUs
	}
	e.charge(job, ends)
	e.awaken(job)
	e.charge(job, starts)
	clearReason(job)
	pause := job.Paused()
	job.SetPause(core.Pause{Earlier: pause.Earlier, Released: pause.Released, Backoff: pause.Backoff, Next: pause.Next})
	e.endWithReservation(job)
}

// awaken notes that a staged record is not suspended any more.
func (e *entry) awaken(job *core.Job) {
	if pause := job.Paused(); !pause.Since.IsZero() {
		pause.Earlier += e.between(pause.Since, e.at)
		pause.Since, pause.Unbilled = time.Time{}, false
		job.SetPause(pause)
	}
}

func (e *entry) hasCPUsFor(job *core.Job) bool {
	return !slices.ContainsFunc(job.Placements, func(p core.Placement) bool {
		node := e.node(p.Node)
		return node == nil ||
			node.Free().CPUs < p.CPUs && !e.sharesCPUs(p.Node, job.Spec.Partition, job.PlacedBy().JobsPerCPU, p.CPUs)
	})
}

// HasSuspendedJobs reports whether any job is suspended.
func (v *View) HasSuspendedJobs() bool { return v.counts.Of(core.JobSuspended) > 0 }
