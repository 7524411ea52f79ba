package scheduler

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/state"
)

// oversubscribe calls a policy again for each of its partitions in which jobs may share CPUs. The input has the sharing
// jobs that found no idle CPUs, and shows as free the CPUs that they may share. So a policy needs to know nothing of
// oversubscription. Reasons, backfill reservations and preemptions come only from the first call.
func (s *Scheduler) oversubscribe(ctx context.Context, a assignment, force bool, total *Outcome) error {
	first := s.pipelineOf(a.policy)
	previous := first.shared
	first.shared = nil
	if first.queue.Len() == 0 {
		return nil
	}
	for _, name := range first.queue.Limits.Rules.Oversubscribed() {
		if a.partitions != nil && !slices.Contains(a.partitions, name) {
			continue
		}
		if first.shared == nil {
			first.shared = map[string]*pipeline{}
		}
		p := previous[name]
		if p == nil {
			p = &pipeline{}
			p.input.Optional.Finished.Ignored = true
		}
		first.shared[name], p.turn = p, first.turn
		view := s.view()
		out, err := s.runPass(ctx, p, pass{policy: a.policy, scope: s.sharingScope(a, view, name), view: view, force: force})
		if out.Policy != "" {
			out.Jobs = 0 // the first pass has counted them
			s.record(out, err)
			total.add(out)
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// postponeSharingPreemptors takes the preemptions for jobs that may share CPUs out of a plan, until they have tried that.
func (p *pipeline) postponeSharingPreemptors(r pass, plan *core.Plan) {
	p.postponed = nil
	if r.afterSharing {
		return
	}
	plan.Preempts = slices.DeleteFunc(slices.Clone(plan.Preempts), func(preempt core.Preempt) bool {
		spec := r.view.Job(preempt.Job).Spec
		shares := eligible.MayShare(r.view.Rules(), spec, cmp.Or(preempt.Partition, spec.Partition))
		if shares {
			p.postponed = append(p.postponed, preempt.Job)
		}
		return shares
	})
}

// preemptAfterSharing calls a policy once more if a job whose preemption was postponed has found no CPUs to share.
func (s *Scheduler) preemptAfterSharing(ctx context.Context, a assignment, total *Outcome) error {
	view := s.view()
	waits := func(id core.JobID) bool { return view.Job(id) != nil && view.Job(id).State == core.JobPending }
	if !slices.ContainsFunc(s.pipelineOf(a.policy).postponed, waits) {
		return nil
	}
	out, err := s.schedule(ctx, view, a, true, true)
	out.Jobs = 0 // the first pass has counted them
	total.add(out)
	return err
}

// sharingScope returns the scope of a partition's sharing jobs. All reservations bind them, except their own.
func (s *Scheduler) sharingScope(a assignment, view *state.View, partition string) eligible.Scope {
	a.partitions = []string{partition}
	scope := s.scopeOf(a, view, s.clock())
	scope.Hidden, scope.Preemptions = s.absent.hiddenNodes(), s.preemptions.claims()
	asked := core.JobSpec{Partition: partition, Terms: &core.Terms{Oversubscribe: true}}
	scope.Sharing = inventory.Sharing{Partition: partition, JobsPerCPU: view.Rules().JobsPerCPU(&asked)}
	for policy, other := range s.pipelines {
		scope.Claims = append(scope.Claims, other.claimsOf(s.reserved.of(policy))...)
		scope.LicenseWaits = append(scope.LicenseWaits, other.licenseWaits()...)
	}
	scope.Claims = slices.DeleteFunc(scope.Claims, func(claim eligible.Claim) bool {
		job := view.Job(claim.Job)
		return job == nil || job.State != core.JobPending || a.hasWhole(view, &scope, job)
	})
	return scope
}
