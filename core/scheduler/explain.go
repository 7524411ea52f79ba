package scheduler

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
)

// Explain says why a pending job waits, from the newest state and the forecast. Any goroutine may call it. It passes
// once over the nodes and over a compact copy of the queue.
func (s *Scheduler) Explain(job *core.Job) core.Explanation {
	e := s.explain(job, false)
	for _, expected := range s.Estimates() {
		if expected.Job == job.ID {
			e.Expected = expected
			break
		}
	}
	return e
}

// Foresee explains a job that was not submitted. It says when and where the job could start if every running job runs
// to its limit, and no pending job takes those resources.
func (s *Scheduler) Foresee(job *core.Job) core.Explanation { return s.explain(job, true) }

func (s *Scheduler) explain(job *core.Job, forecast bool) core.Explanation {
	var own assignment
	if assignments := s.assigned.Load(); assignments != nil {
		for _, a := range *assignments {
			own.splits = own.splits || a.splits && a.has(job.Spec.Partition)
		}
	}
	view := s.view()
	scope := s.scopeOf(own, view, s.clock())
	scope.Hidden = s.absent.hiddenNodes()
	e := s.explainBehindRules(view, scope, job, forecast)
	f := view.Priorities(scope.Now).With(s.Site()).Factors(job)
	e.Priority, e.Site, e.Score = f.Priority(), f.Site, f.Score
	if scores := s.order.Load().scores; forecast && scores != nil {
		cycle, done := s.acquireRules(view)
		cycle.Forecast = true
		e.Priority, e.Score = scores.Foresee(context.Background(), cycle, scope, job)
		done()
		e.Site = int64(e.Priority) - int64(f.Priority())
		job = new(*job)
		job.Priority = e.Priority // as if an operator had set it
	}
	e.UnknownOrder = s.UnknownOrder(job.Spec.Partitions()...)
	if e.UnknownOrder == "" {
		e.Ahead = s.ranking.Ahead(job, scope.Now)
	}
	return e
}

// explainBehindRules is eligible.Explain with the verdicts of the site's rules.
func (s *Scheduler) explainBehindRules(view *state.View, scope eligible.Scope, job *core.Job, forecast bool) core.Explanation {
	p := s.applyRulesToJob(view, scope, job)
	if !p.gates.Restricts {
		return eligible.Explain(scope, job, eligible.Restriction{}, forecast)
	}
	restriction := eligible.Restriction{Partition: job.Spec.Partition}
	if len(p.window.Jobs) > 0 {
		restriction.Partition = p.window.Jobs[0].Spec.Partition
	} else if len(p.gates.Deferred) > 0 {
		restriction.Partition = p.gates.Deferred[0].Partition
	}
	restriction.Excluded = p.gates.Excluded(job.ID, restriction.Partition)
	e := eligible.Explain(scope, job, restriction, false)
	if len(p.gates.Deferred) > 0 {
		reason := gate.Because(p.gates.Deferred[0].Reason)
		e.Reason, e.Message, e.Coded = reason.Reason, reason.Message, reason.Coded
	}
	for round := 0; forecast && round < maxEstimateRounds && len(p.gates.Deferred) > 0 && !p.gates.Deferred[0].Until.IsZero(); round++ {
		scope.Now = p.gates.Deferred[0].Until
		p = s.applyRulesToJob(view, scope, job)
	}
	if forecast && len(p.window.Jobs) > 0 {
		e.Expected = p.queue.Forecast(p.window.Jobs[0])
	}
	return e
}

// applyRulesToJob returns a pipeline whose window has a job if that passes the rules. Without rules it is empty.
func (s *Scheduler) applyRulesToJob(view *state.View, scope eligible.Scope, job *core.Job) *pipeline {
	p := &pipeline{}
	cycle, done := s.acquireRules(view)
	done()
	if len(decidingRules(cycle.Gates, nil, false)) > 0 {
		scope.Source = shortQueue{view, []*core.Job{job}}
		p.queue.Update(scope)
		s.applyRulesToForecast(p, view, 1)
	}
	return p
}

// Expected returns when and where the last plans expect pending jobs to start. A policy reserves for the first few.
func (s *Scheduler) Expected() []core.ExpectedStart {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.expected
}
