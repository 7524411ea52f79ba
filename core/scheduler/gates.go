package scheduler

import (
	"context"
	"errors"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Gate is a scheduling rule. It scores jobs, defers them, or excludes or prefers nodes for them, before any policy sees them.
type Gate struct {
	Name    string    // of the plugin, which owns the state
	Edition [2]uint64 // changes when the same input may get another answer, as after an activation or a reset
	Inputs  []string
	Deny    bool // a job waits if the rule cannot say whether it may start; otherwise it passes

	// Call commits its writes to the request's Data. An error is the rule's failure, unless ctx is done. The scheduler
	// then calls it without jobs, and if that works, with parts of them, to find the cause.
	Call func(context.Context, *abi.GateRequest) (abi.GateAnswer, error)

	// Shadow, if set, receives the rule's verdicts, and they have no effect.
	Shadow func(core.ShadowFinding)
}

// Gates says which rules are active.
type Gates interface {
	// TakeGates returns them in call order, and what to call after using them. Policies.Changed covers their changes.
	TakeGates() (gates []Gate, done func())
}

// NodeValues is a Loads that also knows the values of health checks, for rules.
type NodeValues interface {
	NodeValues(node string) map[string]float64
}

// JobValues is a Loads that also knows the values of running jobs.
type JobValues interface {
	JobValues(job *core.Job) map[string]float64
}

// Gated reports whether the last cycle's rules deferred a job or excluded a node. Only the caller of Cycle may use it.
func (s *Scheduler) Gated() bool {
	for _, p := range s.pipelines {
		if p.gates.Restricts {
			return true
		}
	}
	return false
}

// RuleFailures is how one active scheduling rule fails.
type RuleFailures struct {
	Rule  string
	Fault string // why it fails for all jobs; empty: it does not

	Jobs     int        // for which it fails
	Job      core.JobID // the first of them
	Function string     // that fails for that one, such as abi.FunctionScore; empty: the call has trapped or timed out
	Reason   string

	Suspects int // jobs of which one or more have made a call fail, while the scheduler searches for those
}

// RuleFailures lists by name the rules that fail. Any goroutine may call it.
func (s *Scheduler) RuleFailures() (all []RuleFailures) {
	for _, trouble := range s.ruleFailures.Troubles(s.view()) {
		all = append(all, RuleFailures(trouble))
	}
	return all
}

// newCycle returns the input of rules, without any.
func (s *Scheduler) newCycle(view *state.View) gate.Cycle {
	c := gate.Cycle{View: view, TimeZone: s.config.TimeZone, Counts: s.counts.Load(), Failures: &s.ruleFailures}
	if values, known := s.config.Loads.(NodeValues); known {
		c.Values = values.NodeValues
	}
	if values, known := s.config.Loads.(JobValues); known {
		c.JobValues = values.JobValues
	}
	return c
}

// acquireRules returns the active rules with their input, and what to call after using them.
func (s *Scheduler) acquireRules(view *state.View) (c gate.Cycle, done func()) {
	c = s.newCycle(view)
	c.Gates = append(s.avoidanceRule(view), imexRule(view)...)
	if s.config.Gates == nil {
		return c, func() {}
	}
	active, done := s.config.Gates.TakeGates()
	for _, g := range active {
		c.Gates = append(c.Gates, gate.Gate(g))
	}
	return c, done
}

// score brings the counts and the scores up to date with a view, and returns the scores.
func (s *Scheduler) score(ctx context.Context, view *state.View) (cluster.Site, error) {
	take := func() (gate.Cycle, func()) { return s.acquireRules(view) }
	scope := s.scopeOf(assignment{}, view, s.clock())
	cycle, done := take()
	s.ruleFailures.Prune(cycle, scope.Now)
	s.counts.Store(s.counter.Update(ctx, cycle, scope))
	done()
	err := s.scorer.Update(ctx, take, scope)
	s.order.Store(s.order.Load().withScores(s.scorer.Scores))
	if s.scorer.Scores == nil {
		return nil, err
	}
	return s.scorer.Scores, err
}

// review truncates a plan at the first start that a rule which counts running jobs no longer allows.
func (s *Scheduler) review(ctx context.Context, p *pipeline, view *state.View, plan *core.Plan) {
	if s.counts.Load() == nil && !p.gates.HasLookedAhead() {
		return
	}
	p.input.SortVictims(plan.Preempts)
	cycle, done := s.acquireRules(view)
	defer done()
	p.gates.Review(ctx, cycle, &p.queue, plan)
	keepWholeJobs(view, plan)
}

// preemptionCosts returns gate.Costs if a plan preempts.
func (s *Scheduler) preemptionCosts(ctx context.Context, p *pipeline, r pass, plan *core.Plan) map[core.JobID]uint32 {
	if len(plan.Preempts) == 0 || r.scope.Sharing.JobsPerCPU > 0 {
		return nil
	}
	cycle, done := s.acquireRules(r.view)
	defer done()
	return gate.Costs(ctx, cycle, &p.queue)
}

// checkClaims truncates the policy's own plan where its reservations or starts have outdated the rules' verdicts.
func (s *Scheduler) checkClaims(ctx context.Context, p *pipeline, view *state.View, plan *core.Plan) {
	if !p.gates.HasLookedAhead() {
		return
	}
	cycle, done := s.acquireRules(view)
	defer done()
	p.gates.CheckClaims(ctx, cycle, &p.window, plan, p.validator.Expected)
	keepWholeJobs(view, plan)
}

// applyRulesToForecast fills the window of a forecast, whose queue is updated, with the jobs that pass the rules.
func (s *Scheduler) applyRulesToForecast(p *pipeline, view *state.View, jobs int) {
	cycle, done := s.acquireRules(view)
	defer done()
	cycle.Gates, cycle.Forecast = decidingRules(cycle.Gates, s.order.Load().scores, false), true
	_, _ = p.gates.Select(context.Background(), cycle, &p.queue, &p.window, p.windowOptions(jobs+1)) // only a context ends it
}

// conflictsOfForecast returns gate.Conflicts.
func (s *Scheduler) conflictsOfForecast(view *state.View, now time.Time, starts []core.ExpectedStart) map[core.JobID]bool {
	cycle, done := s.acquireRules(view)
	defer done()
	cycle.Gates = decidingRules(cycle.Gates, nil, false)
	if len(starts) < 2 || len(cycle.Gates) == 0 {
		return nil
	}
	var q eligible.Queue
	scope := s.scopeOf(assignment{}, view, now)
	scope.Source = shortQueue{View: view}
	q.Update(scope)
	return gate.Conflicts(context.Background(), cycle, &q, starts)
}

// decidingRules returns the rules that give verdicts, the shadow rule only if wanted. A rule that has failed as a whole
// to score, and whose jobs must then wait, fails here too.
func decidingRules(gates []gate.Gate, scores *gate.Scores, withShadow bool) (deciding []gate.Gate) {
	for _, g := range gates {
		switch {
		case g.Shadow == nil && g.Deny && scores != nil && scores.Failed(g.Name):
			g.Edition[1] = ^g.Edition[1] // any other edition, so that the verdicts from before the failure are not reused
			g.Call = func(context.Context, *abi.GateRequest) (abi.GateAnswer, error) {
				return abi.GateAnswer{}, errors.New("the rule has failed to score")
			}
		case g.Has(abi.InputOnlyScoring), g.Shadow != nil && !withShadow:
			continue
		}
		deciding = append(deciding, g)
	}
	return deciding
}

// buildInput begins a pass: it takes the next cycle number, and builds the input behind the active rules. It commits their
// state changes. See pipeline.build for reuse.
func (s *Scheduler) buildInput(ctx context.Context, p *pipeline, r pass, reuse bool) (err error) {
	s.number = max(s.number+1, r.view.Index()) // so it also exceeds the numbers of earlier leaders
	declareInputs(&p.input.Optional, r.policy, s.config.Loads, r.view)
	r.scope.Site, err = s.score(ctx, r.view)
	if err != nil {
		return err
	}
	cycle, done := s.acquireRules(r.view)
	defer done()
	// The first pass has reported to the shadow on the jobs that share CPUs.
	cycle.Gates = decidingRules(cycle.Gates, s.scorer.Scores, r.scope.Sharing.JobsPerCPU == 0)
	cycle.Gates = append(cycle.Gates, p.faultyJobs.asGates(r.view, r.scope.Now)...)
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
	s.pollForAnswers(&p.queue)
	p.window.DropPartialJobs()
	if substitutes {
		p.blocked = s.newProber(ctx, p, r.view).placeComponents()
	}
	p.input.Build(&p.window, s.number)
	p.built = builtInput{fingerprint: p.input.Fingerprint()}
	return nil
}
