package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// A suspended job would resume on the CPUs that the victims of a preemption free, and the preemptor would need new
// victims. So it stays suspended while they exit, and until the preemptor starts or has had startGrace to do so.
const startGrace = 10 * time.Second

// keepSuspended makes the suspended jobs on a preemptor's nodes wait for its start.
func (e *entry) keepSuspended(nodes []string, preemptor core.JobID) {
	if !e.has(feature.OrderedPreemption) {
		return
	}
	e.flush()
	for _, name := range nodes {
		for _, job := range slices.Collect(e.tables.jobs.on(name)) {
			if pause := job.Paused(); job.State == core.JobSuspended && job.Held == core.NotHeld && pause.PreemptedBy != preemptor {
				pause.PreemptedBy = preemptor
				e.editJob(job.ID).SetPause(pause)
			}
		}
	}
}

// noteFreed records the exit of a preempted job in its preemptor.
func (e *entry) noteFreed(victim *core.Job) {
	id := victim.Paused().PreemptedBy
	if !e.has(feature.OrderedPreemption) || id == 0 || victim.State != core.JobCompleting {
		return
	}
	if job := e.job(id); job != nil && job.State == core.JobPending {
		pause := job.Paused()
		pause.Freed = e.at
		e.editJob(id).SetPause(pause)
	}
}

// waitingPreemptors returns the pending jobs for which suspended ones stay suspended.
func (e *entry) waitingPreemptors(allocated []*core.Job) map[core.JobID]bool {
	waiting := map[core.JobID]bool{}
	if !e.has(feature.OrderedPreemption) {
		return waiting
	}
	for _, victim := range allocated {
		id := victim.Paused().PreemptedBy
		if id == 0 {
			continue
		}
		if job := e.job(id); job != nil && job.State == core.JobPending && job.Held == core.NotHeld &&
			(victim.Exiting() || e.at.Before(job.Paused().Freed.Add(startGrace))) {
			waiting[id] = true
		}
	}
	return waiting
}
