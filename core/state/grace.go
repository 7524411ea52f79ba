package state

import "github.com/rowelhq/rowel/core"

// beginGrace lets a staged victim run on for its grace time, and reports whether it has one.
func (e *entry) beginGrace(victim *core.Job) bool {
	spec := victim.Spec
	if leader := victim.HetLeader(); leader != 0 {
		spec = e.job(leader).Spec
	}
	grace := e.rules.GraceTime(spec)
	if grace == 0 || victim.State != core.JobRunning {
		return false
	}
	pause := victim.Paused()
	pause.Grace = core.Grace{Since: e.at, Until: e.at.Add(grace)}
	victim.SetPause(pause)
	return true
}

// stopVictim has a staged record that was preempted ended, and requeued if that is its fate.
func (e *entry) stopVictim(victim *core.Job) {
	fate := e.fate(victim)
	e.transition(victim, core.JobCompleting)
	if fate == core.PreemptRequeue {
		victim.RequeuedBy = requeuedByJobPrefix + victim.Paused().PreemptedBy.String()
	}
}
