package gate

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// A job may be kept off nodes only because of jobs that it may preempt. A policy cannot know which of those must go. So
// it is offered the nodes that have no other jobs, and the job asks for them whole.

// offerVictims makes that offer to each job that cannot start or preempt on the nodes that the rules have left it. It
// returns those jobs, whose verdicts are then no longer temporary.
func (x *selection) offerVictims(ctx context.Context, jobs []*eligible.Candidate, temporary temporaries) map[place]bool {
	q := x.queue
	if !q.Limits.HasLevels || len(temporary) == 0 {
		return nil
	}
	var levels []cluster.Level
	byLevel := map[cluster.Level][]*eligible.Candidate{}
	for _, c := range jobs {
		if _, isRefused := x.refusals[placeOf(c)]; isRefused || !x.hasTemporaryExclusion(c, temporary) || x.availableAt(c) == 0 {
			continue
		}
		level := q.Limits.Level(c.Spec)
		if byLevel[level] == nil {
			levels = append(levels, level)
		}
		byLevel[level] = append(byLevel[level], c)
	}
	offered := map[place]bool{}
	for _, level := range levels {
		for _, c := range x.offerVictimsAt(ctx, level, byLevel[level]) {
			offered[placeOf(c)] = true
			delete(temporary, c)
			delete(x.deferred, c)
		}
	}
	return offered
}

func (x *selection) offerVictimsAt(ctx context.Context, level cluster.Level, jobs []*eligible.Candidate) (offered []*eligible.Candidate) {
	q := x.queue
	without := newOutlook(q, func(job *core.Job) bool {
		victim, _ := q.Limits.RunningLevel(job)
		staysCounted := victim.Preempt == core.PreemptSuspend && !job.Exiting()
		return q.Limits.Rules.Preempts(level, victim) && !staysCounted
	})
	if len(without.ended) == 0 {
		return nil
	}
	free := q.Nodes.FreeWithout(without.ended)
	kept := x.nodesInUse(without.running)
	passed := x.passing(ctx, without, jobs)
	for _, c := range jobs {
		then := passed[c]
		if then == nil || (!x.deferred.has(c) && x.fitsIn(c, free, kept)) {
			continue
		}
		if q.Avoid(then, kept) && q.MakeExclusive(then) {
			*c = *then
			c.Count = 1 // an array's next element may fit beside this one
			offered = append(offered, c)
		}
	}
	return offered
}

func (x *selection) nodesInUse(jobs []*core.Job) inventory.Set {
	used := x.queue.Nodes.NewSet()
	for _, job := range jobs {
		x.queue.Nodes.InsertNames(used, job.NodeNames())
	}
	return used
}

// fitsIn reports whether enough nodes of a job's set would have room, with so much free and with some still in use.
func (x *selection) fitsIn(c *eligible.Candidate, free []core.Resources, used inventory.Set) bool {
	nodes := uint32(0)
	for row := range x.nodesOf(c).All() {
		if c.Need.FitsIn(free[row]) && (!c.Whole || !used.Has(row)) {
			nodes++
		}
	}
	return nodes >= c.Nodes
}
