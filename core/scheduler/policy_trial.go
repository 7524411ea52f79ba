package scheduler

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/state"
)

// Rehearse is the activation test of a policy. It calls the policy with the newest view, as a cycle would, and also
// with a small synthetic cluster if the real one has no pending job. It returns why a plan would be discarded, or nil.
// Nothing is proposed, and an invalid plan is not counted. It blocks as long as the policy takes; any goroutine may
// call it.
func (s *Scheduler) Rehearse(ctx context.Context, policy Policy) error {
	view := s.view()
	if err := s.testPolicy(ctx, policy, view, view); err != nil {
		return err
	}
	if view.Counts().Of(core.JobPending) > 0 {
		return nil
	}
	sample := synthetic.New(s.clock())
	if err := s.testPolicy(ctx, policy, sample, view); err != nil {
		return fmt.Errorf("test call with a synthetic cluster of %d nodes: %w", len(sample.NodeList), err)
	}
	return nil
}

func (s *Scheduler) testPolicy(ctx context.Context, policy Policy, source eligible.Source, view *state.View) error {
	var p pipeline
	scope := s.scopeOf(assignmentOf(policy), view, s.clock())
	scope.Source = source
	declareInputs(&p.input.Optional, policy, s.config.Loads, view)
	p.build(scope, s.config.MaxJobs, view.Index(), false)
	plan, err := policy.Cycle(ctx, &p.input.Picture)
	if err != nil {
		return err
	}
	if err := p.check(plan); err != nil {
		return fmt.Errorf("invalid plan (%s): %w", call.KindOf(err), err)
	}
	return nil
}
