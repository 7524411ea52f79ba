package scheduler

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
)

// preemptions gives freed resources to the job for which they were freed, whatever the policy does. Until its victims
// have exited, no other job starts on its nodes. Then it starts as the policy had proposed, before that is called again.
type preemptions []*preemption

type preemption struct {
	eligible.Preemption
	policy  string // that proposed it; empty: under an earlier leader
	awaited []attempt
}

// attempt identifies one run of a job.
type attempt struct {
	job    core.JobID
	number uint32
}

// inheritPreemptions returns what the state shows of an earlier leader's preemptions: the nodes of their victims.
func inheritPreemptions(view *state.View) (ps preemptions) {
	byJob := map[core.JobID]*preemption{}
	for victim := range view.Allocated() {
		id := victim.Paused().PreemptedBy
		if !victim.Exiting() || id == 0 || view.Job(id) == nil {
			continue
		}
		p := byJob[id]
		if p == nil {
			p = &preemption{}
			p.Job, p.Spec, p.Rank = id, view.Job(id).Spec, eligible.Rank{ID: math.MaxUint64}
			byJob[id], ps = p, append(ps, p)
		}
		p.Nodes = append(p.Nodes, victim.NodeNames()...)
		p.awaited = append(p.awaited, attempt{victim.ID, victim.Attempt})
	}
	for _, p := range ps {
		p.Nodes = slices.Compact(slices.Sorted(slices.Values(p.Nodes)))
	}
	return ps
}

// prune forgets the jobs that have exited, and drops the preemptions that can no longer lead to a start.
func (ps *preemptions) prune(view *state.View) {
	unusable := func(name string) bool { return view.Node(name) == nil || !view.Node(name).Schedulable() }
	counts := map[core.JobID]uint32{}
	*ps = slices.DeleteFunc(*ps, func(p *preemption) bool {
		p.awaited = slices.DeleteFunc(p.awaited, func(a attempt) bool {
			job := view.Job(a.job)
			return job == nil || !job.Exiting() || job.Attempt != a.number
		})
		job := view.Job(p.Job)
		_, err := view.Rules().Partition(p.Spec.Partition)
		if job == nil || err != nil || counts[p.Job] >= job.Startable() || slices.ContainsFunc(p.Nodes, unusable) {
			return true
		}
		counts[p.Job]++
		return false
	})
}

func (ps preemptions) claims() (claims []eligible.Preemption) {
	for _, p := range ps {
		claims = append(claims, p.Preemption)
	}
	return claims
}

// protect takes out of a plan the starts of other jobs on the nodes of preemptions, and further victims for a job that
// has enough. It returns the jobs of those starts.
func (ps preemptions) protect(view *state.View, plan *core.Plan) (deferred []core.JobID) {
	if len(ps) == 0 {
		return nil
	}
	owners, counts := map[string][]core.JobID{}, map[core.JobID]uint32{}
	for _, p := range ps {
		counts[p.Job]++
		for _, name := range p.Nodes {
			owners[name] = append(owners[name], p.Job)
		}
	}
	plan.Starts = slices.DeleteFunc(slices.Clone(plan.Starts), func(start core.Start) bool {
		taken := slices.ContainsFunc(start.Nodes, func(name string) bool {
			return owners[name] != nil && !slices.Contains(owners[name], start.Job)
		})
		if taken {
			deferred = append(deferred, start.Job)
		}
		return taken
	})
	plan.Preempts = slices.DeleteFunc(slices.Clone(plan.Preempts), func(p core.Preempt) bool {
		counts[p.Job]++
		return counts[p.Job] > view.Job(p.Job).Startable()
	})
	return deferred
}

// follow notes the starts and the preemptions of a plan that was proposed. view is the state after it.
func (ps *preemptions) follow(view *state.View, plan *core.Plan, policy string, jobs []*eligible.Candidate) {
	for _, start := range plan.Starts { // an array has a preemption for each element that needed one
		at := slices.IndexFunc(*ps, func(p *preemption) bool {
			return p.Job == start.Job && slices.Contains(p.Nodes, start.Nodes[0])
		})
		if at >= 0 {
			*ps = slices.Delete(*ps, at, at+1)
		}
	}
	ends := func(id core.JobID) bool {
		job := view.Job(id)
		return job == nil || job.InGrace() || job.State != core.JobRunning && job.State != core.JobSuspended
	}
	var exiting []*core.Job
	var last core.JobID // the last heterogeneous job that has victims who exit
	for i, preempt := range plan.Preempts {
		if job := view.Job(preempt.Job); job != nil && job.HetLeader() == job.ID && job.State == core.JobPending &&
			slices.ContainsFunc(plan.Preempts[i:][:job.Spec.On().HetSize], func(p core.Preempt) bool {
				return slices.ContainsFunc(p.Victims, ends)
			}) {
			last = job.ID
		}
		if !slices.ContainsFunc(preempt.Victims, ends) && (last == 0 || leaderOf(view, preempt.Job) != last) {
			continue // it was refused, or it only suspended jobs
		}
		if exiting == nil {
			exiting = completing(view)
		}
		c := jobs[slices.IndexFunc(jobs, func(c *eligible.Candidate) bool {
			return c.ID == preempt.Job && c.OtherPartition() == preempt.Partition
		})]
		p := &preemption{Preemption: eligible.Preemption{Start: preempt.Start, Spec: c.Spec, Rank: c.Rank()}, policy: policy}
		p.await(exiting, c.Missing != nil)
		*ps = append(*ps, p)
	}
}

func completing(view *state.View) (jobs []*core.Job) {
	for job := range view.Allocated() {
		if job.Exiting() {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// await notes the exiting jobs on whose resources the preemption counts. They need not be its victims.
func (p *preemption) await(exiting []*core.Job, lacksLicenses bool) {
	nodes := make(map[string]bool, len(p.Nodes))
	for _, name := range p.Nodes {
		nodes[name] = true
	}
	for _, job := range exiting {
		if lacksLicenses && job.Spec.On().Licenses != "" ||
			slices.ContainsFunc(job.Placements, func(on core.Placement) bool { return nodes[on.Node] }) {
			p.awaited = append(p.awaited, attempt{job.ID, job.Attempt})
		}
	}
}

// startPreemptors starts the jobs of an assignment whose victims have exited, if they may still run on those nodes.
func (s *Scheduler) startPreemptors(ctx context.Context, view *state.View, a assignment) (started int, _ error) {
	s.preemptions.prune(view)
	waiting := map[core.JobID]bool{} // heterogeneous jobs, by their leader
	for _, p := range s.preemptions {
		if len(p.awaited) > 0 {
			waiting[leaderOf(view, p.Job)] = true
		}
	}
	due := func(p *preemption) bool {
		leader := leaderOf(view, p.Job)
		if leader == 0 && a.substitute || leader != 0 && (waiting[leader] || !a.schedules(leader)) {
			return false
		}
		return len(p.awaited) == 0 && (a.partitions == nil || slices.Contains(a.partitions, p.Spec.Partition))
	}
	if !slices.ContainsFunc(s.preemptions, due) {
		return 0, nil
	}
	p, now := s.pipelineOf(a.policy), s.clock()
	if err := s.buildInput(ctx, p, pass{policy: a.policy, scope: s.cycleScope(a, view, now), view: view}, false); err != nil {
		return 0, err
	}
	plan := core.Plan{Policy: a.policy.Name(), Cycle: s.number}
	s.preemptions = slices.DeleteFunc(s.preemptions, func(next *preemption) bool {
		if !due(next) || !p.allows(next.Start) {
			return due(next)
		}
		connected := s.absent.deferStarts(&p.queue, view, []core.Start{next.Start}, now)
		plan.Starts, plan.Policy = append(plan.Starts, connected...), cmp.Or(next.policy, plan.Policy)
		return len(connected) > 0
	})
	keepWholeJobs(view, &plan)
	s.review(ctx, p, view, &plan)
	counts, err := s.committer.Commit(ctx, plan)
	return counts.Started, err
}

// allows reports whether the prepared cycle would offer a job the nodes that an earlier one chose for it.
func (p *pipeline) allows(start core.Start) bool {
	if !p.gates.Restricts {
		return p.queue.Allows(start)
	}
	return slices.ContainsFunc(p.window.Jobs, func(c *eligible.Candidate) bool {
		return c.ID == start.Job && p.queue.Covers(c, start)
	})
}
