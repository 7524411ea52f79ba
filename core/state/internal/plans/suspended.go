package plans

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// A suspended job would resume on the CPUs that the victims of a preemption free, and the preemptor would need new
// victims. So it stays suspended while they exit, and until the preemptor starts or has had StartGrace to do so.
const StartGrace = 10 * time.Second

// keepSuspended makes the suspended jobs on a preemptor's nodes wait for its start.
func (ap *Applier) keepSuspended(nodes []string, preemptor core.JobID) {
	if !ap.Has(feature.OrderedPreemption) {
		return
	}
	ap.Flush()
	for _, name := range nodes {
		for _, job := range slices.Collect(ap.Tables.Jobs.On(name)) {
			if pause := job.Paused(); job.State == core.JobSuspended && job.Held == core.NotHeld && pause.PreemptedBy != preemptor {
				pause.PreemptedBy = preemptor
				ap.EditJob(job.ID).SetPause(pause)
			}
		}
	}
}

// waitingPreemptors returns the pending jobs for which suspended ones stay suspended.
func (ap *Applier) waitingPreemptors(allocated []*core.Job) map[core.JobID]bool {
	waiting := map[core.JobID]bool{}
	if !ap.Has(feature.OrderedPreemption) {
		return waiting
	}
	for _, victim := range allocated {
		id := victim.Paused().PreemptedBy
		if id == 0 {
			continue
		}
		if job := ap.Job(id); job != nil && job.State == core.JobPending && job.Held == core.NotHeld &&
			(victim.Exiting() || ap.At.Before(job.Paused().Freed.Add(StartGrace))) {
			waiting[id] = true
		}
	}
	return waiting
}

// ResumeSuspended lets all suspended jobs run on that are not held and whose CPUs and memory are free,
// unless those were freed for a pending job. Nothing may be staged.
func (ap *Applier) ResumeSuspended() {
	if ap.Counts.Of(core.JobSuspended) == 0 {
		return
	}
	allocated := slices.Collect(ap.Tables.Jobs.In(db.PhaseAllocated))
	preemptors := ap.waitingPreemptors(allocated)
	waits := func(id core.JobID) bool {
		job := ap.Job(id)
		isKept := job.State != core.JobSuspended || job.Held != core.NotHeld || preemptors[job.Paused().PreemptedBy]
		return isKept || ap.awaitsItsNode(job) || !ap.hasCPUsFor(job) || ap.lacksItsShare(job)
	}
	for _, job := range allocated {
		if job.State != core.JobSuspended {
			continue
		}
		if ids := ap.Jobs.WithComponents(job); !slices.ContainsFunc(ids, waits) {
			for _, id := range ids {
				ap.Jobs.Resume(ap.EditJob(id))
			}
		}
	}
	ap.Flush()
}

// awaitsItsNode reports whether a job is suspended as in the backup of a rebuild. It may yet end as of the save.
func (ap *Applier) awaitsItsNode(job *core.Job) bool {
	isAsSaved := !job.Paused().Since.After(ap.Rebuild.SavedAt)
	return isAsSaved && ap.Has(feature.RebuildRecords) && ap.Rebuild.Unheard(ap.Node(job.BatchHost()))
}

func (ap *Applier) hasCPUsFor(job *core.Job) bool {
	return !slices.ContainsFunc(job.Placements, func(p core.Placement) bool {
		node := ap.Node(p.Node)
		return node == nil ||
			node.Free().CPUs < p.CPUs && !ap.sharesCPUs(p.Node, job.Spec.Partition, job.PlacedBy().JobsPerCPU, p.CPUs)
	})
}

// lacksItsShare reports whether another job still has the memory share that a suspended one has yielded.
func (ap *Applier) lacksItsShare(job *core.Job) bool {
	return slices.ContainsFunc(job.Placements, func(p core.Placement) bool {
		if !p.YieldsShare {
			return false
		}
		node := ap.Node(p.Node)
		taken := node.Allocated.MemoryMiB
		for other := range ap.Tables.Jobs.On(p.Node) {
			if beside := other.PlacementOn(p.Node); beside.YieldsShare && ap.Job(other.ID).State == core.JobRunning {
				taken += beside.MemoryShareMiB
			}
		}
		return taken > 0 && taken+p.MemoryShareMiB > node.Capacity.MemoryMiB
	})
}
