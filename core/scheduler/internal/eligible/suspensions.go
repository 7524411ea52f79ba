package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/state"
)

// A policy counts the memory of a suspended job as kept, and all of a request's as needed. Neither holds for a memory share:
// a job may take the share of one that it suspends, and a job without a request does not wait for the memory of suspended ones.

// obstacle describes the jobs on a node for the pending jobs of one level.
type obstacle struct {
	suspended bool           // a job is suspended
	suspends  bool           // they may suspend a job
	freed     core.Resources // by all preemptions and the jobs that are ending
	yielded   uint64         // the MiB of the shares that they may take
	resting   uint64         // the part of that whose jobs are suspended
}

// besideSuspended returns a request that has no room now as one without memory, on the nodes where a suspension gives it
// enough. If there are too few, it returns the request as it is.
func (a *Assessor) besideSuspended(r Request) Request {
	if r.Spec == nil || r.Need.MemoryMiB == 0 || r.Whole {
		return r
	}
	isShare := r.Spec.Omits(core.OmittedMemoryShare)
	if !a.Limits.Rules.Suspends() && !(isShare && a.hasSuspended) {
		return r
	}
	a.volatile = true
	if r.Allowed == 0 || a.availableAt(&r) == 0 {
		return r
	}
	level, rest := a.Limits.class(r.Spec).Level, r.Need
	rest.MemoryMiB = 0
	obstacles := lazymap.Get(&a.obstacles, level, func() []obstacle { return a.obstaclesFor(level) })
	var rows []int
	gains := false
	for row := range a.Match.Sets.Nodes(r.Set).All() {
		free, o := a.Nodes.Free[row], obstacles[row]
		most := free.Plus(o.freed)
		if rest.FitsIn(free) { // a policy then suspends no job
			o.suspends, o.yielded = false, o.resting
		}
		switch {
		case !rest.FitsIn(most) || !r.Need.FitsIn(a.Nodes.List[row].Capacity):
		case r.Need.MemoryMiB <= free.MemoryMiB:
			rows = append(rows, row)
		case (o.suspended || o.suspends) && (isShare || r.Need.MemoryMiB <= free.MemoryMiB+o.yielded):
			rows, gains = append(rows, row), true
		}
	}
	if gains && len(rows) >= int(r.Nodes) {
		r.Set, r.Size = a.Match.Sets.AddRows(rows), uint32(len(rows))
		r.Need, r.SkippedMemory, r.Split, r.Uneven = rest, r.Need.MemoryMiB, nil, false
	}
	return r
}

func (a *Assessor) obstaclesFor(by cluster.Level) []obstacle {
	obstacles := make([]obstacle, len(a.Nodes.List))
	for job := range a.Source.Allocated() {
		level, _ := a.Limits.RunningLevel(job)
		preempts := a.Limits.Rules.Preempts(by, level)
		for _, placement := range job.Placements {
			row, known := a.Nodes.Rows[placement.Node]
			if !known {
				continue
			}
			o, held := &obstacles[row], a.Nodes.Held(job, placement)
			o.suspended = o.suspended || job.State == core.JobSuspended
			switch {
			case job.Exiting() || (preempts && level.Preempt != core.PreemptSuspend):
				o.freed = o.freed.Plus(held)
			case preempts:
				o.suspends, o.freed.CPUs = true, o.freed.CPUs+held.CPUs
				share := a.Nodes.YieldedMemory(job.ID, placement.Node)
				o.yielded += share
				if job.State == core.JobSuspended {
					o.resting += share
				}
			}
		}
	}
	return obstacles
}

func hasSuspendedJobs(source Source) bool {
	view, isLive := source.(*state.View)
	return isLive && view.HasSuspendedJobs()
}
