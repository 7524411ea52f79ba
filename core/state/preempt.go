package state

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// preempt has running jobs make way for one that waits, if the rules let it take their place and
// that is enough. The job starts if its nodes are free then. parts has one element, or one for each component.
func (e *entry) preempt(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	victims, err := e.victimsOf(parts)
	if err != nil {
		return err
	}
	if err := e.checkTogether(parts, func(p core.Preempt) error { return e.fitsWithout(p.Start, victims) }); err != nil {
		return err
	}
	job := e.job(parts[0].Job)
	for _, id := range victims {
		e.makeWay(e.editJob(id), job)
	}
	planned.Preempted = append(planned.Preempted, victims...)
	if e.startAll(parts, plan, planned) != nil { // the processes of the others are not gone yet
		for _, part := range parts {
			e.keepSuspended(part.Nodes, job.ID)
		}
	}
	return nil
}

// victimsOf returns the victims of all parts with their other components, or why one may not be preempted.
func (e *entry) victimsOf(parts []core.Preempt) (victims []core.JobID, _ error) {
	listed := map[core.JobID]bool{}
	for _, p := range parts {
		if err := e.mayStart(p.Start); err != nil {
			return nil, err
		}
		some := slices.Compact(slices.Sorted(slices.Values(p.Victims)))
		if len(some) == 0 && len(parts) == 1 || len(some) < len(p.Victims) {
			return nil, core.Refuse(core.Invalid, "victims_invalid", p.Job)
		}
		e.flush()
		job := e.job(p.Job)
		level := e.classes.Of(e.rules, job.Spec).Level
		for _, named := range p.Victims {
			if err := e.makesWay(named, job, level); err != nil {
				return nil, err
			}
			for _, id := range e.withComponents(e.job(named)) {
				if !listed[id] {
					listed[id], victims = true, append(victims, id)
				}
			}
		}
	}
	return victims, nil
}

// fitsWithout returns why a start would not be possible once the victims have made way, or nil.
func (e *entry) fitsWithout(start core.Start, victims []core.JobID) error {
	job := e.job(start.Job)
	needs := e.needs(job.Spec, start)
	for i, name := range start.Nodes {
		if !e.suffices(name, victims, needs[i], job.Spec) || !e.sharesAfter(job, name, victims) {
			return core.Refuse(core.Conflict, "victims_insufficient", job.DisplayID(), name, len(victims))
		}
	}
	reclaimed := e.reclaimedLicenses(job, victims)
	e.giveBack(reclaimed)
	err := e.permits(job, start)
	e.account.take(reclaimed)
	if err != nil {
		return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
	}
	return nil
}

// reclaimedLicenses returns the licenses in use that a preempting job may count on. A suspended job keeps its own.
func (e *entry) reclaimedLicenses(job *core.Job, victims []core.JobID) (takes []cluster.Take) {
	if !e.rules.ReclaimsLicenses(job.Spec) {
		return nil
	}
	for holder := range e.tables.jobs.in(phaseAllocated) {
		if holder.Exiting() || slices.Contains(victims, holder.ID) && e.fate(holder) != core.PreemptSuspend {
			takes = append(takes, e.classes.Of(e.rules, holder.Spec).LicenseTakes(holder.Spec)...)
		}
	}
	return takes
}

// makesWay returns why a job does not make way for another, or nil.
func (e *entry) makesWay(id core.JobID, job *core.Job, level cluster.Level) error {
	victim := e.job(id)
	switch {
	case victim == nil:
		return core.Refuse(core.NotFound, "job_unknown", id)
	case !hasProcesses(victim) || victim.InGrace():
		return core.Refuse(core.Conflict, "victim_state", victim.DisplayID(), victim.State, job.DisplayID())
	}
	switch own, exempt := e.classes.AsVictim(e.rules, victim, e.job); {
	case e.at.Before(exempt):
		return core.Refuse(core.Conflict, "victim_too_young", victim.DisplayID())
	case !e.preempts(level, own) && !e.yieldsToPeer(victim, job, own, level):
		return core.Refuse(core.Denied, "victim_protected", victim.DisplayID(), job.DisplayID())
	}
	return nil
}

func (e *entry) preempts(pending, running cluster.Level) bool {
	if !e.has(feature.OrderedPreemption) {
		return e.rules.MakesWay(running, pending)
	}
	return e.rules.Preempts(pending, running)
}

// yieldsToPeer reports whether preempt_peers lets a job of the given level preempt a victim of the level own.
func (e *entry) yieldsToPeer(victim, job *core.Job, own, level cluster.Level) bool {
	group := e.rules.VictimGroup(victim, own)
	return group != 0 && group == e.rules.PeerGroup(job.Spec.Partition) && !e.preempts(own, level)
}

// suffices reports whether a node has room for a need once the victims have made way and those
// that are ending are gone.
func (e *entry) suffices(name string, victims []core.JobID, need core.Resources, spec *core.JobSpec) bool {
	node := e.node(name)
	if node == nil || !node.Schedulable() {
		return false
	}
	held, left := node.Allocated, node.Jobs
	for on := range e.tables.jobs.on(name) {
		isVictim := slices.Contains(victims, on.ID)
		if !isVictim && !on.Exiting() {
			continue
		}
		for _, placement := range on.Placements {
			if placement.Node != name || placement.Released {
				continue
			}
			given := on.Holds(placement)
			if isVictim && e.fate(on) == core.PreemptSuspend {
				given = core.Resources{CPUs: given.CPUs}
				if !e.toleratesSuspended(spec) {
					left++
				}
			}
			held = held.Minus(given)
			left--
		}
	}
	return need.FitsIn(node.Capacity.Minus(held)) && (!spec.StartsAlone() || left == 0)
}

// LevelOfStartsBesideSuspended is the feature level from which [core.JobSpec.StartsBesideSuspended] applies.
const LevelOfStartsBesideSuspended = feature.StartsBesideSuspended

func (e *entry) toleratesSuspended(spec *core.JobSpec) bool {
	return e.has(feature.StartsBesideSuspended) && spec.StartsBesideSuspended()
}

// toleratedJobs counts the jobs on a node that do not keep a job from starting alone there.
func (e *entry) toleratedJobs(node string, spec *core.JobSpec) (count uint32) {
	if !e.toleratesSuspended(spec) {
		return 0
	}
	for on := range e.tables.jobs.on(node) {
		if e.job(on.ID).State == core.JobSuspended {
			count++
		}
	}
	return count
}

// fate is what becomes of a job that makes way.
func (e *entry) fate(job *core.Job) string {
	level, _ := e.classes.AsVictim(e.rules, job, e.job)
	fate := level.Preempt
	if fate == core.PreemptRequeue && job.Spec.NoRequeue {
		return core.PreemptCancel
	}
	return fate
}

// makeWay ends or suspends a staged record for the sake of another.
func (e *entry) makeWay(victim, job *core.Job) {
	fate := e.fate(victim)
	victim.Message, victim.Coded = e.worded(core.NewMessage("preempted", job.DisplayID()))
	pause := victim.Paused()
	pause.PreemptedBy = job.ID
	victim.SetPause(pause)
	if fate == core.PreemptSuspend {
		if victim.State == core.JobRunning {
			e.suspend(victim)
		}
		return
	}
	if !e.beginGrace(victim) {
		e.stopVictim(victim)
	}
}
