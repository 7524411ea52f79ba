package scheduler

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
)

// pass is one run of the stages. A cycle has one for each policy, and one more for each partition whose jobs share CPUs.
type pass struct {
	policy Policy
	scope  eligible.Scope
	view   *state.View
	force  bool // call the policy even if it has answered the same input

	afterSharing bool // the jobs that may share CPUs have tried that in this cycle, so they may preempt
}

// cycleScope is scopeOf with the claims that bind a policy's cycle.
func (s *Scheduler) cycleScope(a assignment, view *state.View, now time.Time) eligible.Scope {
	scope := s.scopeOf(a, view, now)
	scope.Hidden, scope.Preemptions = s.absent.hiddenNodes(), s.preemptions.claims()
	for policy, other := range s.pipelines {
		if policy != a.policy {
			scope.Claims = append(scope.Claims, other.claims...)
			scope.LicenseWaits = append(scope.LicenseWaits, other.licenseWaits()...)
		}
	}
	return scope
}

// maxPasses bounds how often one cycle repeats a policy's pass for the rules that count running jobs, or to keep
// reruns apart. The next cycle continues.
const maxPasses = 64

// scheduleFully repeats a policy's first pass until the rules have accepted a whole plan.
func (s *Scheduler) scheduleFully(ctx context.Context, view *state.View, a assignment, force bool) (Outcome, error) {
	total, err := s.schedule(ctx, view, a, force, false)
	for passes := 1; passes < maxPasses; passes++ {
		if err != nil || ctx.Err() != nil || !s.pipelineOf(a.policy).gates.Unfinished {
			break
		}
		var next Outcome
		next, err = s.schedule(ctx, s.view(), a, force, false)
		next.Jobs = 0 // they are the same
		total.add(next)
	}
	return total, err
}

// schedule runs the first pass of a policy, and keeps its backfill reservations.
func (s *Scheduler) schedule(ctx context.Context, view *state.View, a assignment, force, afterSharing bool) (Outcome, error) {
	preemptors, err := s.startPreemptors(ctx, view, a)
	if err != nil {
		return Outcome{}, err
	}
	if preemptors > 0 {
		view = s.view()
		s.preemptions.prune(view)
	}
	p, now := s.pipelineOf(a.policy), s.clock()
	if force || now.Sub(p.turned).Abs() >= s.config.SafetyInterval {
		p.turn, p.turned = p.turn+1, now
	}
	p.loadReservations(s.reserved.of(a.policy))
	out, err := s.runPass(ctx, p, pass{
		policy: a.policy, scope: s.cycleScope(a, view, now), view: view, force: force, afterSharing: afterSharing,
	})
	if out.Cycle == 0 {
		return out, err
	}
	if out.Policy != "" && !out.FellBack { // the fallback reserves nothing in the policy's name
		s.reserved.byPolicy[a.policy] = p.reservations()
	} else if !p.hasWork() && len(p.queue.Carried) > 0 {
		s.reserved.byPolicy[a.policy] = p.carriedReservations()
	}
	p.claims = nil
	if a.hasOthers {
		p.claims = p.claimsOf(s.reserved.of(a.policy))
	}
	out.Started += preemptors
	s.record(out, err)
	return out, err
}

// runPass runs all stages. The outcome is zero if the input could not be built.
func (s *Scheduler) runPass(ctx context.Context, p *pipeline, r pass) (Outcome, error) {
	began := s.clock()
	if err := s.buildInput(ctx, p, r, !r.force && p.isAnswered()); err != nil {
		return Outcome{}, err
	}
	if p.faultyJobs.inherit(r.policy.Name(), p.window.Jobs, p.queue.Now) {
		if err := s.buildInput(ctx, p, r, false); err != nil {
			return Outcome{}, err
		}
	}
	out := p.outcome()
	out.Cycle = s.number
	out.Unchanged = !r.force && p.isAnswered()
	out.Durations.Picture = s.clock().Sub(began)
	var plan core.Plan
	var err error
	if !out.Unchanged && p.hasWork() {
		plan, err = s.callPolicy(ctx, p, r, &out)
		if err == nil && p.validator.RevertReservations() {
			if err := s.buildInput(ctx, p, r, false); err != nil {
				return Outcome{}, err
			}
			plan, err = s.callPolicy(ctx, p, r, &out)
		}
		if costs := s.preemptionCosts(ctx, p, r, &plan); costs != nil { // few cycles preempt, and the costs must be fresh
			if err := s.buildInput(ctx, p, r, false); err != nil {
				return Outcome{}, err
			}
			p.input.AddCosts(costs)
			plan, err = s.callPolicy(ctx, p, r, &out)
		}
	}
	err = errors.Join(err, s.filterAndCommit(ctx, p, r, plan, &out))
	if err == nil && ctx.Err() == nil {
		p.setAnswered(out.Policy != "" && !out.FellBack)
		isPostponed := p.hasWithheld || (out.Refused > 0 && r.view.Backlog() > 0) // the same input may start them later
		if p.gates.Unfinished || isPostponed {
			p.answered = nil
		}
	}
	return out, err
}

// callPolicy calls the policy, validates its plan and converts it for the log.
func (s *Scheduler) callPolicy(ctx context.Context, p *pipeline, r pass, out *Outcome) (core.Plan, error) {
	began := s.clock()
	defer func() { out.Durations.Policy = s.clock().Sub(began) }()
	result, err := p.call(ctx, s.caller, r.policy)
	out.FellBack = out.FellBack || result.FellBack
	if result.Fault != nil {
		out.Fault = (*Fault)(result.Fault)
		s.isolateFaultyJobs(ctx, p, r)
	} else if !result.FellBack && len(p.window.Jobs) > 0 {
		p.faultyJobs.streak.End()
	}
	if err != nil {
		return core.Plan{}, err
	}
	out.Policy = result.Policy
	plan := p.planOf(result, &s.config, s.newProber(ctx, p, r.view).consents)
	if result.Fault != nil && !s.config.SkipReasons {
		p.faultyJobs.keepReasons(&p.queue, p.window.Jobs)
	}
	if _, substitutes := r.policy.(substitute); substitutes {
		plan.Starts = slices.DeleteFunc(plan.Starts, func(s core.Start) bool { return p.blocked[leaderOf(r.view, s.Job)] })
		plan.Preempts = slices.DeleteFunc(plan.Preempts, func(s core.Preempt) bool { return p.blocked[leaderOf(r.view, s.Job)] })
	} else if r.scope.Sharing.JobsPerCPU == 0 && !s.config.SkipReasons {
		s.order.Store(s.order.Load().withPlan(r.policy, r.scope.Partitions, result, p.window.Jobs))
	}
	for _, id := range s.preemptions.protect(r.view, &plan) {
		if job := r.view.Job(id); !s.config.SkipReasons && !eligible.HasQueueReason(job) {
			p.queue.SetReason(job, cluster.Verdict{Reason: core.ReasonPriority})
		}
	}
	if !result.FellBack { // the state is not the fallback's
		plan.State = plugindata.Changes(r.view, pluginName(r.policy), result.Plan.State)
	}
	return plan, nil
}

// filterAndCommit commits a plan, without the starts that must wait for a node. Only a policy's first pass gives reasons and preempts.
func (s *Scheduler) filterAndCommit(ctx context.Context, p *pipeline, r pass, plan core.Plan, out *Outcome) error {
	first, q := r.scope.Sharing.JobsPerCPU == 0, &p.queue
	if first && !s.config.SkipReasons {
		p.setBacklogReasons(len(plan.Starts) > 0)
	}
	if first {
		p.postponeSharingPreemptors(r, &plan)
	} else {
		plan.Preempts = nil
	}
	keepWholeJobs(r.view, &plan)
	err := s.awaitPower(ctx, q, &plan)
	began := s.clock()
	plan.Starts = s.absent.deferStarts(q, r.view, plan.Starts, began)
	plan.Starts = s.dropAvoided(q, r.view, plan.Starts)
	p.hasWithheld = s.dropWithheld(q, r.view, &plan)
	keepWholeJobs(r.view, &plan)
	if out.Policy != "" && !out.FellBack {
		s.checkClaims(ctx, p, r.view, &plan)
	}
	s.review(ctx, p, r.view, &plan)
	if apart := q.StartsApart(plan.Starts); apart < len(plan.Starts) {
		plan.Starts, plan.Preempts = plan.Starts[:apart], nil
		p.gates.Unfinished = true
	}
	if ctx.Err() != nil {
		return err
	}
	if first {
		plan.Expired, plan.Waits = q.Expired, s.throttle.Filter(q.Waits, began, r.force)
	}
	failed := s.commit(ctx, plan, out)
	if failed == nil {
		out.Durations.Apply = s.clock().Sub(began)
	}
	s.preemptions.follow(s.view(), &plan, out.Policy, p.window.Jobs)
	return errors.Join(err, failed)
}

// commit runs the last stage.
func (s *Scheduler) commit(ctx context.Context, plan core.Plan, out *Outcome) error {
	plan.Policy, plan.Cycle = out.Policy, out.Cycle
	counts, err := s.committer.Commit(ctx, plan)
	out.Started += counts.Started
	out.Preempted += counts.Preempted
	out.Refused += counts.Refused
	out.Waits += counts.Waits
	return err
}
