package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Cycle runs one whole cycle on the newest view and returns when its plan is applied.
// The policies' own faults are in the outcome. An error means that the cycle did not do
// its work: no policy answered, or the plan was not, or perhaps not, applied. Nothing
// is lost by it: the next cycle looks at the state again.
func (s *Scheduler) Cycle(ctx context.Context) (Outcome, error) {
	return s.cycle(ctx, s.view(), true)
}

// answer has a policy decide about what it is shown of a view. It returns the fingerprint of
// the picture as well.
func (s *Scheduler) answer(ctx context.Context, view *state.View, of scene, policy Policy, force bool) (Outcome, uint64, error) {
	now := s.clock()
	at := latest(now, view)
	// Numbers grow in one leadership, and past those of earlier ones, as indexes do.
	s.number = max(s.number+1, view.Index())
	s.picture = s.pictureOf(policy)
	if w := &s.picture.window; force || now.Sub(w.turned).Abs() >= s.config.SafetyInterval {
		w.turn, w.turned = w.turn+1, now
	}
	s.picture.hidden = s.absent.hiddenNodes()
	s.declareInputs(s.picture, policy)
	s.picture.recall(s.promisedBy(policy))
	s.picture.draw(of, s.number, at, s.config.MaxJobs)
	s.picture.readData(view, policy)
	out := Outcome{
		Cycle: s.number, Nodes: len(s.picture.nodes), Jobs: len(s.picture.jobs), Running: s.picture.Running.Len(),
	}
	mark := s.picture.fingerprint()
	last, asked := s.settled[policy]
	out.Unchanged = !force && asked && mark == last
	out.Durations.Picture = s.clock().Sub(now)

	var decided decision
	var failed error
	if !out.Unchanged && len(s.picture.jobs)+s.picture.inputs.finished.unseen > 0 {
		decided, failed = s.decide(ctx, policy, &out)
		if failed == nil && s.disappointed() {
			s.number++
			s.picture.promises.firm = true
			s.picture.draw(of, s.number, at, s.config.MaxJobs)
			s.picture.readData(view, policy)
			mark = s.picture.fingerprint()
			decided, failed = s.decide(ctx, policy, &out)
		}
		if failed == nil && !out.FellBack { // who stands in for a policy promises nothing in its name
			s.told[policy] = s.ledger.expected
		}
	}
	used := s.picture.gate.taken
	if len(decided.starts) > 0 {
		used = s.ledger.taken
	}
	if s.picture.backlogWaits(used) {
		s.picture.wake(now.Add(backlogInterval))
	}
	decided.starts = s.absent.deferStarts(s.picture, decided.starts, now)
	if ctx.Err() == nil {
		changes := plugindata.Changes(view, pluginName(policy), decided.writes)
		failed = errors.Join(failed, s.apply(ctx, decided, changes, s.reasonsDue(force), &out))
	}
	if failed == nil && out.Policy != "" && !out.FellBack {
		s.picture.inputs.finished.unseen = 0
	}
	s.record(out, failed)
	return out, mark, failed
}

// latest returns now, or the time of the state if this controller's clock is behind an earlier leader's.
func latest(now time.Time, view *state.View) time.Time {
	if now.Before(view.Time()) {
		return view.Time()
	}
	return now
}

func (s *Scheduler) pictureOf(policy Policy) *picture {
	if s.pictures[policy] == nil {
		s.pictures[policy] = &picture{}
	}
	return s.pictures[policy]
}

// decision is what of a policy's plan may be done.
type decision struct {
	starts   []core.Start
	preempts []core.Preempt
	writes   []abi.Entry // to the policy's state
}

// decide asks the policy, or else the fallback, and returns what may start. Why the
// others wait is in the picture.
func (s *Scheduler) decide(ctx context.Context, policy Policy, out *Outcome) (decision, error) {
	began := s.clock()
	defer func() { out.Durations.Policy = s.clock().Sub(began) }()
	if !policy.Open() {
		decided, err := s.ask(ctx, policy, out)
		if err == nil || ctx.Err() != nil {
			return decided, err
		}
	}
	out.FellBack = true
	decided, err := s.ask(ctx, s.fallback, out)
	if err != nil {
		return decision{}, fmt.Errorf("no policy could place jobs: fallback policy %s: %w", s.fallback.Name(), err)
	}
	decided.writes = nil // the state is not the fallback's
	return decided, nil
}

// kinded is an error of a policy that says of which kind it is.
type kinded interface {
	error
	FaultKind() string
}

// ask calls one policy and checks its whole plan. Its fault ends here, in the log and
// in the outcome, and is returned so that the caller asks another.
func (s *Scheduler) ask(ctx context.Context, policy Policy, out *Outcome) (decision, error) {
	plan, err := policy.Cycle(ctx, &s.picture.Picture)
	if ctx.Err() != nil {
		return decision{}, ctx.Err()
	}
	fault := Fault{Policy: policy.Name(), Time: s.clock()}
	if known := kinded(nil); errors.As(err, &known) {
		fault.Kind = known.FaultKind()
	}
	if err == nil {
		s.ledger.open(s.picture)
		wrong := s.ledger.admit(plan)
		if wrong == nil {
			out.Policy = policy.Name()
			s.ledger.deferOvertakers(plan)
			s.ledger.packOwnedNodes()
			if s.config.WatchStranded {
				s.picture.findStranded(plan, policy.Name())
			}
			if !s.config.SkipReasons {
				s.ledger.waits(plan, policy.Name())
			}
			s.ledger.stretch(s.ledger.starts)
			decided := s.ledger.decision
			decided.writes = plan.State
			return decided, nil
		}
		fault.Kind, err = wrong.kind, wrong.cause
		policy.Strike(wrong.kind, wrong.cause)
	}
	fault.Text = err.Error()
	out.Fault = &fault
	s.log.Warn("policy failed, its plan for this cycle is discarded",
		"plugin", fault.Policy, "cycle", out.Cycle, "kind", fault.Kind, "error", err)
	return decision{}, err
}
