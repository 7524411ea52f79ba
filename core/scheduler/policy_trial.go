package scheduler

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/state"
)

// Rehearse asks a policy about the newest view, as a cycle would, and once more about a
// small cluster that is made up if no job waits in the real one. It returns why the plan
// would be thrown away, or nil. Nothing is proposed, and the policy gets no strike for an
// illegal proposal. It blocks as long as the policy takes; any goroutine may call it.
func (s *Scheduler) Rehearse(ctx context.Context, policy Policy) error {
	view := s.view()
	if err := s.testPolicy(ctx, policy, view, view); err != nil {
		return err
	}
	for range view.Pending() {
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
