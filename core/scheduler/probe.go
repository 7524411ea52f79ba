package scheduler

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/validate"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A policy may defer a job or keep it off nodes by rules that only it knows. So no job starts in a way that its policy has
// not planned, unless the policy accepts that in a probe: a call with this job alone, whose plan is not applied.

// maxPlacedJobs bounds the heterogeneous jobs for which one pass gets nodes by probes.
const maxPlacedJobs = 32

// Observed is a Policy whose calls are recorded or compared.
type Observed interface {
	// Unobserved returns the same policy for the calls whose plans are not applied.
	Unobserved() Policy
}

// prober makes the probes of one pass.
type prober struct {
	call   func(Policy, *core.Job, *abi.Picture) (*abi.Plan, string)
	s      *Scheduler
	p      *pipeline
	view   *state.View
	inputs map[Policy]*input.Builder
}

// placement is a policy's answer about one job.
type placement struct {
	rows   []uint32 // of its nodes; nil: it has none
	now    bool     // the job may start or preempt there; otherwise it only has a reservation
	reason cluster.Verdict
}

func (s *Scheduler) newProber(ctx context.Context, p *pipeline, view *state.View) *prober {
	call := func(policy Policy, job *core.Job, picture *abi.Picture) (*abi.Plan, string) {
		if observed, ok := policy.(Observed); ok {
			policy = observed.Unobserved()
		}
		result, _ := s.caller.Call(ctx, policy, picture, func(plan *abi.Plan) error { return validate.WellFormed(picture, plan) })
		if prober, canProbe := policy.(Prober); canProbe && result.Fault != nil {
			found := []culprit{{job, result.Fault.Text}}
			if s.newFaultSearch(p, prober, view).worksWithout(ctx, found) {
				s.isolate(p, prober, found)
			}
		}
		return cmp.Or(result.Plan, &abi.Plan{}), result.Policy // a call without a plan accepts nothing
	}
	return &prober{call, s, p, view, map[Policy]*input.Builder{}}
}

// policyOf returns the policy of a candidate's partition, or nil for the fallback, which has no rules of its own.
func (x *prober) policyOf(c *eligible.Candidate) Policy {
	for _, a := range *x.s.assigned.Load() {
		if a.has(c.Spec.Partition) && a.policy.Name() != x.s.caller.Fallback.Name() {
			return a.policy
		}
	}
	return nil
}

// ask shows a policy a candidate as an ordinary job that may use some nodes. With vacate, those appear to be free.
func (x *prober) ask(policy Policy, c eligible.Candidate, rows []int, vacate bool) (answer placement) {
	if faulty := x.p.faultyJobs.jobs[c.ID]; faulty.waits() {
		return placement{reason: gate.Because(faulty.reason())}
	}
	q, b := &x.p.queue, x.inputs[policy]
	if b == nil {
		b = &input.Builder{}
		b.Optional.Finished.Ignored, x.inputs[policy] = true, b
		declareInputs(&b.Optional, policy, x.s.config.Loads, x.view)
		if own := x.s.pipelines[policy]; own != nil {
			b.Optional.Masked = own.input.Optional.Masked
		}
	}
	request := *c.Request
	request.Set, request.Split = q.Match.Sets.AddRows(rows), nil
	c.Request, c.Count, c.Alternative = &request, 1, 0
	picture := x.s.buildProbe(b, &window.Window{Queue: q, Jobs: []*eligible.Candidate{&c}})
	if nodes := &picture.Nodes; vacate {
		nodes.CPUsFree, nodes.MemoryFree, picture.Demands.Whole = slices.Clone(nodes.CPUsFree), slices.Clone(nodes.MemoryFree), make([]uint8, len(picture.Demands.Whole))
		for _, row := range rows {
			nodes.CPUsFree[row], nodes.MemoryFree[row] = nodes.CPUs[row], nodes.Memory[row]
		}
	}
	plan, author := x.call(policy, c.Job, picture)
	answer.reason = cluster.Verdict{Reason: core.ReasonPriority}
	for _, proposal := range plan.Proposals {
		nodes := plan.NodesOf(proposal)
		if proposal.Reason == abi.BecausePolicy {
			answer.reason = validate.DeferredBy(author, plan.ReasonOf(proposal))
		} else if len(nodes) == int(c.Nodes) && !slices.ContainsFunc(nodes, func(n uint32) bool { return !slices.Contains(rows, int(n)) }) {
			answer.rows, answer.now = nodes, proposal.Kind != abi.Reserve
		}
	}
	return answer
}

// buildProbe returns an input with the jobs of a window as ordinary jobs without reservations.
func (s *Scheduler) buildProbe(b *input.Builder, w *window.Window) *abi.Picture {
	expired := w.Queue.Expired
	b.Build(w, s.number)
	w.Queue.Expired = expired
	picture := b.Picture
	picture.Components, picture.Promises = abi.ComponentColumns{}, abi.PromiseColumns{}
	return &picture
}

// consents implements validate.Consent.
func (x *prober) consents(c *eligible.Candidate, nodes []uint32, timeLimit uint32) bool {
	policy := x.policyOf(c)
	if policy == nil {
		return true
	}
	rows, request := make([]int, len(nodes)), *c.Request
	request.Nodes, request.TimeLimit = uint32(len(nodes)), timeLimit
	for i, node := range nodes {
		rows[i] = int(node)
		request.Need.CPUs = min(request.Need.CPUs, x.p.queue.Nodes.List[node].Capacity.CPUs) // its shares may be unequal
		request.Need.MemoryMiB = min(request.Need.MemoryMiB, x.p.queue.Nodes.List[node].Capacity.MemoryMiB)
	}
	changed := *c
	changed.Request = &request
	answer := x.ask(policy, changed, rows, true)
	return answer.rows != nil && answer.reason.Reason != core.ReasonPolicy
}

// placeComponents narrows the nodes of each component in the substitute's window to those that its own policy chooses,
// and drops the jobs that get none. It returns the leaders of the jobs that may only reserve their nodes.
func (x *prober) placeComponents() (blocked map[core.JobID]bool) {
	q, byLeader := &x.p.queue, map[core.JobID][]*eligible.Candidate{}
	var leaders []core.JobID
	for _, c := range x.p.window.Jobs {
		if leader := c.Job.HetLeader(); x.policyOf(c) != nil {
			if byLeader[leader] == nil {
				leaders = append(leaders, leader)
			}
			byLeader[leader] = append(byLeader[leader], c)
		}
	}
	blocked = map[core.JobID]bool{}
	reasons, taken := map[core.JobID]cluster.Verdict{}, q.Nodes.NewSet()
	for _, leader := range leaders {
		if len(blocked) == maxPlacedJobs {
			reasons[leader] = cluster.Verdict{Reason: core.ReasonPriority}
			continue
		}
		places, now, reason := x.placeJob(byLeader[leader], taken)
		if !now && taken.Len() > 0 { // it may share nodes with the jobs before it, or come after them
			places, now, reason = x.placeJob(byLeader[leader], q.Nodes.NewSet())
		}
		if places == nil {
			reasons[leader] = reason
			continue
		}
		blocked[leader] = !now
		for c, rows := range places {
			c.Restrict(q.Match.Sets.AddRows(rows))
			taken.Add(q.Match.Sets.Nodes(c.Set))
		}
	}
	x.p.window.Drop(func(c *eligible.Candidate) bool {
		reason, drop := reasons[c.Job.HetLeader()]
		if drop {
			q.SetReason(c.Job, reason)
		}
		return drop
	})
	return blocked
}

// placeJob returns different nodes for each component, none of them taken, and whether all may start now. Otherwise it
// returns the reason. A component that cannot start after the others chooses first in the next attempt.
func (x *prober) placeJob(components []*eligible.Candidate, taken inventory.Set) (best map[*eligible.Candidate][]int, now bool, reason cluster.Verdict) {
	q, order := &x.p.queue, slices.Clone(components)
	for range order {
		places, used, late := map[*eligible.Candidate][]int{}, slices.Clone(taken), -1
		for i, c := range order {
			left := q.Nodes.NewSet()
			left.AddExcept(q.Match.Sets.Nodes(c.Set), used)
			answer := x.ask(x.policyOf(c), *c, slices.Collect(left.All()), false)
			if answer.rows == nil && answer.reason.Reason != core.ReasonPolicy && i == 0 && taken.Len() == 0 {
				if vacated := x.ask(x.policyOf(c), *c, slices.Collect(left.All()), true); vacated.rows == nil {
					answer.reason = validate.DeferredBy(x.policyOf(c).Name(), "it chooses no nodes for a component, even if they are free")
				}
			}
			if !answer.now && late < 0 || answer.rows == nil {
				late, reason = i, answer.reason
			}
			if answer.rows == nil {
				break
			}
			for _, row := range answer.rows {
				places[c] = append(places[c], int(row))
				used.Insert(int(row))
			}
		}
		if len(places) == len(order) && (best == nil || late < 0) {
			best = places
		}
		if late <= 0 {
			return best, late < 0, reason
		}
		order = slices.Concat(order[late:late+1], order[:late], order[late+1:])
	}
	return best, false, reason
}
