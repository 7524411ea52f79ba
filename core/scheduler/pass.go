package scheduler

import (
	"context"
	"errors"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
)

// cycleScope is scopeOf with the claims that bind a policy's cycle.
func (s *Scheduler) cycleScope(a assignment, view *state.View, now time.Time) eligible.Scope {
	scope := s.scopeOf(a, view, now)
	scope.Hidden, scope.Preemptions = s.absent.hiddenNodes(), s.preemptions.claims()
	for policy, other := range s.pipelines {
		if policy != a.policy {
			scope.Claims = append(scope.Claims, other.claims...)
			scope.LicenseWaits = append(scope.LicenseWaits, other.queue.Claimants()...)
		}
	}
	return scope
}

// schedule runs all stages for one policy, and returns the fingerprint of its input. Unless forced, it does not call the
// policy if that is the same as in the last cycle.
func (s *Scheduler) schedule(ctx context.Context, view *state.View, a assignment, force bool) (Outcome, uint64, error) {
	preemptors, err := s.startPreemptors(ctx, view, a)
	if err != nil {
		return Outcome{}, 0, err
	}
	if preemptors > 0 {
		view = s.view()
		s.preemptions.prune(view)
	}
	p, now := s.pipelineOf(a.policy), s.clock()
	if force || now.Sub(p.turned).Abs() >= s.config.SafetyInterval {
		p.turn, p.turned = p.turn+1, now
	}
	s.number = max(s.number+1, view.Index()) // so it also exceeds the numbers of earlier leaders
	scope := s.cycleScope(a, view, now)
	p.queue.Backfill.Load(s.reserved.of(a.policy))
	last, called := s.fingerprints[a.policy]
	if err := s.prepareGated(ctx, p, a.policy, scope, view, !force && called && last == p.built.fingerprint); err != nil {
		return Outcome{}, 0, err
	}

	fingerprint := p.built.fingerprint
	out := Outcome{
		Cycle: s.number, Unchanged: !force && called && fingerprint == last, Durations: Durations{Picture: s.clock().Sub(now)},
		Nodes: len(p.queue.Nodes.List), Jobs: len(p.window.Jobs), Running: p.input.Picture.Running.Len(),
		Started: preemptors,
	}
	var plan core.Plan
	if !out.Unchanged && len(p.window.Jobs)+p.input.Optional.Finished.Unseen > 0 {
		plan, err = s.decide(ctx, p, a.policy, view, &out)
		if err == nil && p.validator.RevertReservations() {
			s.number++
			if err := s.prepareGated(ctx, p, a.policy, scope, view, false); err != nil {
				return out, 0, err
			}
			fingerprint = p.built.fingerprint
			plan, err = s.decide(ctx, p, a.policy, view, &out)
		}
		if err == nil && !out.FellBack { // the fallback reserves nothing in the policy's name
			s.reserved.byPolicy[a.policy] = p.reservations()
		}
	}
	if p.claims = nil; a.partitions != nil {
		p.claims = p.claimsOf(s.reserved.of(a.policy))
	}

	usage := p.queue.Limits.Usage
	if len(plan.Starts) > 0 {
		usage = p.validator.Usage
	}
	if p.window.SetBacklogReasons(usage) {
		p.queue.WakeAt(now.Add(backlogInterval))
	}
	err = errors.Join(err, s.awaitPower(ctx, &p.queue, &plan))
	plan.Starts = s.absent.deferStarts(&p.queue, plan.Starts, now)
	if ctx.Err() == nil {
		began := s.clock()
		plan.Expired, plan.Waits = p.queue.Expired, s.throttle.Filter(p.queue.Waits, began, force)
		if failed := s.commit(ctx, plan, &out); failed != nil {
			err = errors.Join(err, failed)
		} else {
			out.Durations.Apply = s.clock().Sub(began)
		}
		s.preemptions.follow(s.view(), &plan, out.Policy, p.window.Jobs)
	}
	if err == nil && out.Policy != "" && !out.FellBack {
		p.input.Optional.Finished.Unseen = 0
	}
	s.record(out, err)
	return out, fingerprint, err
}

// decide runs the call and the validation.
func (s *Scheduler) decide(ctx context.Context, p *pipeline, policy Policy, view *state.View, out *Outcome) (core.Plan, error) {
	began := s.clock()
	defer func() { out.Durations.Policy = s.clock().Sub(began) }()
	result, err := s.caller.Call(ctx, policy, &p.input.Picture, p.check)
	out.FellBack = out.FellBack || result.FellBack
	if result.Fault != nil {
		out.Fault = (*Fault)(result.Fault)
	}
	if err != nil {
		return core.Plan{}, err
	}
	out.Policy = result.Policy
	p.validator.Adjust()
	if s.config.WatchStranded {
		p.stranded.update(&p.input.Picture, result.Plan, result.Policy, p.queue.Now)
		p.idle.update(plannedBesideIdle(&p.input.Picture, result.Plan), p.queue.Now)
	}
	if !s.config.SkipReasons {
		p.validator.SetReasons(result.Policy, p.stranded.rows)
	}
	plan := core.Plan{Starts: p.validator.Starts, Preempts: p.validator.Preempts}
	s.preemptions.protect(view, &plan)
	if !result.FellBack { // the state is not the fallback's
		plan.State = plugindata.Changes(view, pluginName(policy), result.Plan.State)
	}
	return plan, nil
}

// commit runs the last stage.
func (s *Scheduler) commit(ctx context.Context, plan core.Plan, out *Outcome) error {
	plan.Policy, plan.Cycle = out.Policy, out.Cycle
	counts, err := s.committer.Commit(ctx, plan)
	out.Started, out.Preempted = out.Started+counts.Started, out.Preempted+counts.Preempted
	out.Refused, out.Waits = out.Refused+counts.Refused, out.Waits+counts.Waits
	return err
}
