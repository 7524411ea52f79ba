package gate

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// A job may be kept off nodes only because of jobs that it may preempt. A policy cannot know which of those must go. So
// it is offered the nodes that have no other jobs, and the job asks for them whole. The review then spares each
// victim that the job can do without.

// maxSparedVictims bounds the calls for that.
const maxSparedVictims = 256

// offer is what a job that asks for whole nodes really needs of each.
type offer struct {
	need    core.Resources
	isWhole bool
}

// offerVictims makes that offer to each job that cannot start or preempt on the nodes that the rules have left it. It
// returns those jobs, whose verdicts are then no longer temporary.
func (x *selection) offerVictims(ctx context.Context, jobs []*eligible.Candidate, temporary temporaries) map[place]offer {
	q := x.queue
	if !q.Limits.HasLevels || len(temporary) == 0 {
		return nil
	}
	var levels []cluster.Level
	byLevel := map[cluster.Level][]*eligible.Candidate{}
	for _, c := range jobs {
		_, isRefused := x.refusals[placeOf(c)]
		if isRefused || q.IsPreempting(c.ID) || !x.hasTemporaryExclusion(c, temporary) || x.availableAt(c) == 0 {
			continue
		}
		level := q.Limits.Level(c.Spec)
		if byLevel[level] == nil {
			levels = append(levels, level)
		}
		byLevel[level] = append(byLevel[level], c)
	}
	offered := map[place]offer{}
	for _, level := range levels {
		for _, c := range x.offerVictimsAt(ctx, level, byLevel[level]) {
			offered[placeOf(c)] = offer{need: c.Allocation(), isWhole: x.original(c).Whole || c.Missing != nil}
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

// firstOffered returns the position in startsOf of the first job that preempts on nodes from offerVictims, or their number.
func (s *Stage) firstOffered(q *eligible.Queue, plan *core.Plan) int {
	at := slices.IndexFunc(plan.Preempts, func(p core.Preempt) bool {
		_, isOffered := s.lookahead.offered[placeOfStart(q, p.Start)]
		return isOffered
	})
	if at < 0 {
		return len(plan.Starts) + len(plan.Preempts)
	}
	for at > 0 && isSameJob(q, plan.Preempts[at-1].Start, plan.Preempts[at].Start) {
		at--
	}
	return len(plan.Starts) + at
}

// reviewOffered reviews the job at that position, and leaves it only the victims that it needs. If the jobs that are exiting
// suffice, it removes the job's preemption.
func (s *Stage) reviewOffered(ctx context.Context, c Cycle, q *eligible.Queue, plan *core.Plan, first int) review {
	starts := startsOf(plan)
	end := endOfJob(q, starts, first+1)
	own := plan.Preempts[first-len(plan.Starts) : end-len(plan.Starts)]
	var victims []core.JobID
	for _, preempt := range own {
		victims = append(victims, preempt.Victims...)
	}
	without := func(victims []core.JobID) *outlook {
		return newOutlook(q, func(job *core.Job) bool { return job.Exiting() || slices.Contains(victims, job.ID) }).with(starts[:first]...)
	}
	if !passesIn(ctx, c, q, without(victims), starts[first:end]) {
		objection := refusal{reason: "its victims would not suffice", version: c.Counts.versionFor(c.Gates...), at: q.Now, onlyPreemption: true}
		return review{allowed: first, refused: placeOfStart(q, starts[s.offeredAmong(q, starts, first)]), refusal: objection}
	}
	for i, tried := len(victims)-1, 0; i >= 0 && tried < maxSparedVictims; i, tried = i-1, tried+1 {
		fewer := slices.Delete(slices.Clone(victims), i, i+1)
		if o := without(fewer); s.hasRoom(q, o, own) && passesIn(ctx, c, q, o, starts[first:end]) {
			victims = fewer
		}
	}
	for i := range own {
		own[i].Victims = slices.DeleteFunc(slices.Clone(own[i].Victims), func(id core.JobID) bool { return !slices.Contains(victims, id) })
	}
	if len(victims) == 0 {
		plan.Preempts = plan.Preempts[:first-len(plan.Starts)]
		return review{allowed: first}
	}
	return review{allowed: end}
}

// offeredAmong returns the position of the first component, from one on, that was offered its victims.
func (s *Stage) offeredAmong(q *eligible.Queue, starts []core.Start, from int) int {
	return from + slices.IndexFunc(starts[from:], func(start core.Start) bool {
		_, isOffered := s.lookahead.offered[placeOfStart(q, start)]
		return isOffered
	})
}

// hasRoom reports whether the nodes of some preemptions hold their jobs in an outlook. It is false for a job that needs them
// whole, for one that needs licenses, and for a component that was not offered them.
func (s *Stage) hasRoom(q *eligible.Queue, o *outlook, preempts []core.Preempt) bool {
	free := q.Nodes.FreeWithout(o.ended)
	for _, preempt := range preempts {
		wanted, isOffered := s.lookahead.offered[placeOfStart(q, preempt.Start)]
		isTaken := func(name string) bool {
			return slices.ContainsFunc(o.started, func(start core.Start) bool { return slices.Contains(start.Nodes, name) })
		}
		lacksRoom := func(name string) bool { return isTaken(name) || !wanted.need.FitsIn(free[q.Nodes.Rows[name]]) }
		if !isOffered || wanted.isWhole || slices.ContainsFunc(preempt.Nodes, lacksRoom) {
			return false
		}
	}
	return true
}

// passesIn reports whether the rules that depend on running jobs let some components start in an outlook.
func passesIn(ctx context.Context, c Cycle, q *eligible.Queue, o *outlook, starts []core.Start) bool {
	for i, start := range starts {
		for _, g := range c.Gates {
			if g.Shadow != nil || !g.dependsOnRunningJobs() {
				continue
			}
			source := newRequestSource(c, &g, q, new(plugindata.Reader))
			source.outlook = o.with(starts[:i]...)
			if refuses, err := source.refuses(ctx, start, q.Now); refuses || (err != nil && g.Deny) {
				return false
			}
		}
	}
	return true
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
