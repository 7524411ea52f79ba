package scheduler

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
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
// to its limit, and no pending job takes the room.
func (s *Scheduler) Foresee(job *core.Job) core.Explanation { return s.explain(job, true) }

func (s *Scheduler) explain(job *core.Job, forecast bool) core.Explanation {
	var own assignment
	if assignments := s.assigned.Load(); assignments != nil {
		for _, a := range *assignments {
			own.splits = own.splits || a.splits && a.has(job.Spec.Partition)
		}
	}
	scope := s.scopeOf(own, s.view(), s.clock())
	scope.Hidden = s.absent.hiddenNodes()
	e := eligible.Explain(scope, job, forecast)
	f := scope.Source.Priorities(scope.Now).With(s.Site()).Factors(job)
	e.Priority, e.Site, e.Score = f.Priority(), f.Site, f.Score
	e.UnknownOrder = s.UnknownOrder(job.Spec.Partitions()...)
	if e.UnknownOrder == "" {
		e.Ahead = s.ranking.Ahead(job, scope.Now)
	}
	return e
}

// Expected returns when and where the last plans expect pending jobs to start. A policy reserves for the first few.
func (s *Scheduler) Expected() []core.ExpectedStart {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.expected
}
