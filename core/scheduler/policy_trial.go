package scheduler

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/state"
)

// Rehearse is the activation test of a policy that is not active yet. It calls the policy with the newest view, as a
// cycle would, and also with a small synthetic cluster if the real one has no pending job. An error says why a plan
// would be discarded. If only some jobs are the cause, that is a warning, so that no user can prevent an activation.
//
// Nothing is proposed, and an invalid plan is not counted. It blocks as long as the policy takes; any goroutine may
// call it.
func (s *Scheduler) Rehearse(ctx context.Context, policy Policy) (warnings []string, _ error) {
	view := s.view()
	if p, err := s.testPolicy(ctx, policy, view, view); err != nil {
		var found []culprit
		if prober, canProbe := policy.(Prober); canProbe {
			found = s.newFaultSearch(p, prober, view).culprits(ctx)
		}
		if len(found) == 0 {
			return nil, err
		}
		first := found[0]
		warnings = append(warnings, fmt.Sprintf("it fails for some jobs, which it will not see (%d in all, first job %s): %s",
			len(found), first.job.DisplayID(), first.cause))
	}
	if view.Counts().Of(core.JobPending) > 0 {
		return warnings, nil
	}
	sample := synthetic.New(s.clock())
	if _, err := s.testPolicy(ctx, policy, sample, view); err != nil {
		return nil, fmt.Errorf("test call with a synthetic cluster of %d nodes: %w", len(sample.NodeList), err)
	}
	return warnings, nil
}

// testPolicy returns the pipeline of its call, also with an error.
func (s *Scheduler) testPolicy(
	ctx context.Context, policy Policy, source eligible.Source, view *state.View,
) (*pipeline, error) {
	p := &pipeline{}
	scope := s.scopeOf(assignmentOf(policy), view, s.clock())
	scope.Source = source
	declareInputs(&p.input.Optional, policy, s.config.Loads, view)
	p.build(scope, s.config.MaxJobs, view.Index(), false)
	plan, err := policy.Cycle(ctx, &p.input.Picture)
	if err != nil {
		return p, err
	}
	if err := p.check(plan); err != nil {
		return p, invalidPlan(err)
	}
	return p, nil
}
