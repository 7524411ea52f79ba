package scheduler

import (
	"context"
	"errors"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate scores jobs, defers them, or excludes or prefers nodes for them, before any policy sees them.
type Gate struct {
	Name    string    // of the plugin, which owns the state
	Edition [2]uint64 // changes when the same input may get another answer, as after an activation or a reset
	Inputs  []string
	Deny    bool // a failed call defers its jobs; otherwise they pass

	// Call commits its writes to the request's Data. An error is the gate's failure, unless ctx is done.
	Call func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)

	// Shadow, if set, receives the gate's verdicts, and they have no effect.
	Shadow func(core.ShadowFinding)
}

// Gates says which gates are active.
type Gates interface {
	// TakeGates returns them in call order, and what to call after using them. Policies.Changed covers their changes.
	TakeGates() (gates []Gate, done func())
}

// NodeValues is a Loads that also knows the values of health checks, for gates.
type NodeValues interface {
	NodeValues(node string) map[string]float64
}

// Gated reports whether the last cycle's gates deferred a job or excluded a node. Only the caller of Cycle may use it.
func (s *Scheduler) Gated() bool {
	for _, p := range s.pipelines {
		if p.gates.Restricts {
			return true
		}
	}
	return false
}

// takeGates returns the active gates with their input, and what to call after using them.
func (s *Scheduler) takeGates(view *state.View) (c gate.Cycle, done func()) {
	if s.config.Gates == nil {
		return c, func() {}
	}
	active, done := s.config.Gates.TakeGates()
	c.View = view
	for _, g := range active {
		c.Gates = append(c.Gates, gate.Gate(g))
	}
	if values, known := s.config.Loads.(NodeValues); known {
		c.Values = values.NodeValues
	}
	return c, done
}

// score brings the scores up to date with a view, and returns them.
func (s *Scheduler) score(ctx context.Context, view *state.View) (cluster.Site, error) {
	take := func() (gate.Cycle, func()) { return s.takeGates(view) }
	err := s.scorer.Update(ctx, take, s.scopeOf(assignment{}, view, s.clock()))
	s.order.Store(s.order.Load().withScores(s.scorer.Scores))
	if s.scorer.Scores == nil {
		return nil, err
	}
	return s.scorer.Scores, err
}

// judging returns the gates that give verdicts, the shadow gate only if wanted. A gate that has failed to score, and
// whose jobs must then wait, fails here too.
func judging(gates []gate.Gate, scores *gate.Scores, withShadow bool) (judges []gate.Gate) {
	for _, g := range gates {
		switch {
		case g.Shadow == nil && g.Deny && scores != nil && scores.Failed(g.Name):
			g.Edition[1] = ^g.Edition[1]
			g.Call = func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
				return abi.GateAnswer{}, errors.New("the gate has failed to score")
			}
		case g.Has(abi.InputOnlyScoring), g.Shadow != nil && !withShadow:
			continue
		}
		judges = append(judges, g)
	}
	return judges
}

// prepare begins a pass: it takes the next cycle number, and builds the input behind the active gates. It commits their
// state changes. See pipeline.build for reuse.
func (s *Scheduler) prepare(ctx context.Context, p *pipeline, r pass, reuse bool) (err error) {
	s.number = max(s.number+1, r.view.Index()) // so it also exceeds the numbers of earlier leaders
	declareInputs(&p.input.Optional, r.policy, s.config.Loads, r.view)
	r.scope.Site, err = s.score(ctx, r.view)
	if err != nil {
		return err
	}
	cycle, done := s.takeGates(r.view)
	defer done()
	// The first pass has reported to the shadow on the jobs that share CPUs.
	cycle.Gates = judging(cycle.Gates, s.scorer.Scores, r.scope.Sharing.JobsPerCPU == 0)
	_, substitutes := r.policy.(substitute)
	if len(cycle.Gates) == 0 && !substitutes {
		p.gates = gate.Stage{}
		p.build(r.scope, s.config.MaxJobs, s.number, reuse)
		return nil
	}
	p.queue.Update(r.scope)
	changes, err := p.gates.Select(ctx, cycle, &p.queue, &p.window, p.windowOptions(s.config.MaxJobs))
	if err != nil {
		return err
	}
	if _, err := s.committer.Commit(ctx, core.Plan{Cycle: s.number, State: changes}); err != nil {
		p.gates.Forget()
		return err
	}
	p.window.DropPartialJobs()
	if substitutes {
		p.blocked = s.newProber(ctx, p, r.view).placeComponents()
	}
	p.input.Build(&p.window, s.number)
	p.built = builtInput{fingerprint: p.input.Fingerprint()}
	return nil
}
