package plans

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// preempt stops running jobs for a pending one, if the rules let it take their place and
// that is enough. The job starts if its nodes are free then. parts has one element, or one for each component.
func (ap *Applier) preempt(parts []core.Preempt, plan *core.Plan, planned *core.Planned) error {
	victims, err := ap.victimsOf(parts)
	if err != nil {
		return err
	}
	if err := ap.checkTogether(parts, func(p core.Preempt) error { return ap.fitsWithout(p.Start, victims) }); err != nil {
		return err
	}
	job := ap.Job(parts[0].Job)
	for _, id := range victims {
		ap.preemptVictim(ap.EditJob(id), job)
	}
	planned.Preempted = append(planned.Preempted, victims...)
	if ap.startAll(parts, plan, planned) != nil { // the processes of the others are not gone yet
		for _, part := range parts {
			ap.keepSuspended(part.Nodes, job.ID)
		}
	}
	return nil
}

// victimsOf returns the victims of all parts with their other components, or why one may not be preempted.
func (ap *Applier) victimsOf(parts []core.Preempt) (victims []core.JobID, _ error) {
	listed := map[core.JobID]bool{}
	for _, p := range parts {
		if err := ap.mayStart(p.Start); err != nil {
			return nil, err
		}
		some := slices.Compact(slices.Sorted(slices.Values(p.Victims)))
		if len(some) == 0 && len(parts) == 1 || len(some) < len(p.Victims) {
			return nil, core.Refuse(core.Invalid, "victims_invalid", p.Job)
		}
		ap.Flush()
		job := ap.Job(p.Job)
		level := ap.Classes.Of(ap.Rules, job.Spec).Level
		for _, named := range p.Victims {
			if err := ap.checkVictim(named, job, level); err != nil {
				return nil, err
			}
			for _, id := range ap.Jobs.WithComponents(ap.Job(named)) {
				if !listed[id] {
					listed[id], victims = true, append(victims, id)
				}
			}
		}
	}
	return victims, nil
}

// fitsWithout returns why a start would not be possible once the victims are preempted, or nil.
func (ap *Applier) fitsWithout(start core.Start, victims []core.JobID) error {
	job := ap.Job(start.Job)
	needs := ap.needs(job.Spec, start)
	for i, name := range start.Nodes {
		if !ap.suffices(name, victims, needs[i], job.Spec) || !ap.sharesAfter(job, name, victims) {
			return core.Refuse(core.Conflict, "victims_insufficient", job.DisplayID(), name, len(victims))
		}
	}
	reclaimed := ap.reclaimedLicenses(job, victims)
	ap.Usage.Release(reclaimed)
	err := ap.checkRules(job, start)
	ap.Counter.Take(reclaimed)
	if err != nil {
		return core.Refuse(core.KindOf(err), "in_job", job.DisplayID(), err)
	}
	return nil
}

// reclaimedLicenses returns the licenses in use that a preempting job may count on. A suspended job keeps its own.
func (ap *Applier) reclaimedLicenses(job *core.Job, victims []core.JobID) (takes []cluster.Take) {
	if !ap.Rules.ReclaimsLicenses(job.Spec) {
		return nil
	}
	for holder := range ap.Tables.Jobs.In(db.PhaseAllocated) {
		if holder.Exiting() || slices.Contains(victims, holder.ID) && ap.Jobs.PreemptMode(holder) != core.PreemptSuspend {
			takes = append(takes, ap.Classes.Of(ap.Rules, holder.Spec).LicenseTakes(holder.Spec)...)
		}
	}
	return takes
}

// checkVictim returns why a job may not be preempted for another, or nil.
func (ap *Applier) checkVictim(id core.JobID, job *core.Job, level cluster.Level) error {
	victim := ap.Job(id)
	switch {
	case victim == nil:
		return core.Refuse(core.NotFound, "job_unknown", id)
	case !db.HasProcesses(victim) || victim.InGrace():
		return core.Refuse(core.Conflict, "victim_state", victim.DisplayID(), victim.State, job.DisplayID())
	}
	switch own, exempt := ap.Classes.AsVictim(ap.Rules, victim, ap.Job); {
	case ap.At.Before(exempt):
		return core.Refuse(core.Conflict, "victim_too_young", victim.DisplayID())
	case !ap.preempts(level, own) && !ap.yieldsToPeer(victim, job, own, level):
		return core.Refuse(core.Denied, "victim_protected", victim.DisplayID(), job.DisplayID())
	}
	return nil
}

func (ap *Applier) preempts(pending, running cluster.Level) bool {
	if !ap.Has(feature.OrderedPreemption) {
		return ap.Rules.MakesWay(running, pending)
	}
	return ap.Rules.Preempts(pending, running)
}

// yieldsToPeer reports whether preempt_peers lets a job of the given level preempt a victim of the level own.
func (ap *Applier) yieldsToPeer(victim, job *core.Job, own, level cluster.Level) bool {
	group := ap.Rules.VictimGroup(victim, own)
	return group != 0 && group == ap.Rules.PeerGroup(job.Spec.Partition) && !ap.preempts(own, level)
}

// suffices reports whether a node has room for a need once the victims are preempted and those
// that are ending are gone.
func (ap *Applier) suffices(name string, victims []core.JobID, need core.Resources, spec *core.JobSpec) bool {
	node := ap.Node(name)
	if node == nil || !node.Schedulable() {
		return false
	}
	held, left := node.Allocated, node.Jobs
	for on := range ap.Tables.Jobs.On(name) {
		isVictim := slices.Contains(victims, on.ID)
		if !isVictim && !on.Exiting() {
			continue
		}
		for _, placement := range on.Placements {
			if placement.Node != name || placement.Released {
				continue
			}
			given := on.Holds(placement)
			if isVictim && ap.Jobs.PreemptMode(on) == core.PreemptSuspend {
				given = core.Resources{CPUs: given.CPUs}
				if !ap.toleratesSuspended(spec) {
					left++
				}
			}
			held = held.Minus(given)
			left--
		}
	}
	return need.FitsIn(node.Capacity.Minus(held)) && (!spec.StartsAlone() || left == 0)
}

func (ap *Applier) toleratesSuspended(spec *core.JobSpec) bool {
	return ap.Has(feature.StartsBesideSuspended) && spec.StartsBesideSuspended()
}

// toleratedJobs counts the jobs on a node that do not keep a job from starting alone there.
func (ap *Applier) toleratedJobs(node string, spec *core.JobSpec) (count uint32) {
	if !ap.toleratesSuspended(spec) {
		return 0
	}
	for on := range ap.Tables.Jobs.On(node) {
		if ap.Job(on.ID).State == core.JobSuspended {
			count++
		}
	}
	return count
}

// preemptVictim ends or suspends a staged record for the sake of another.
func (ap *Applier) preemptVictim(victim, job *core.Job) {
	fate := ap.Jobs.PreemptMode(victim)
	victim.Message, victim.Coded = ap.StoredMessage(core.NewMessage("preempted", job.DisplayID()))
	pause := victim.Paused()
	pause.PreemptedBy = job.ID
	victim.SetPause(pause)
	if fate == core.PreemptSuspend {
		if victim.State == core.JobRunning {
			ap.Jobs.Suspend(victim)
		}
		return
	}
	if !ap.Jobs.BeginGrace(victim) {
		ap.Jobs.StopVictim(victim)
	}
}
