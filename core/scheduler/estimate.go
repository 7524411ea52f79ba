package scheduler

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
)

const (
	maxEstimates = 200

	// estimateLifetime is how long the estimates for one state are reused. Those for an older state are reused for ten
	// times as long as they took, so that frequent requests take a tenth of a CPU at most.
	estimateLifetime = 5 * time.Second
)

// estimates caches the last result of estimate.
type estimates struct {
	mu     sync.Mutex
	starts []core.ExpectedStart
	index  uint64
	made   time.Time
	took   time.Duration
}

// Estimates returns Expected, followed by estimates for the next jobs of the queue. Those assume that the jobs start in
// priority order and run to their limits, and bind no policy. Any goroutine may call it; it does not delay a cycle.
func (s *Scheduler) Estimates() []core.ExpectedStart {
	view, cache := s.view(), &s.estimates
	cache.mu.Lock()
	defer cache.mu.Unlock()
	now := s.clock()
	if age := now.Sub(cache.made).Abs(); age >= 10*cache.took && (cache.index != view.Index() || age >= estimateLifetime) {
		cache.starts, cache.index, cache.made = s.estimate(view, now), view.Index(), now
		cache.took = s.clock().Sub(now)
	}
	starts := slices.Clone(s.Expected())
	reserved := make(map[core.JobID]bool, len(starts))
	for _, start := range starts {
		reserved[start.Job] = true
	}
	for _, start := range cache.starts {
		if job := view.Job(start.Job); !reserved[start.Job] && job != nil && job.Startable() > 0 {
			starts = append(starts, start)
		}
	}
	return starts
}

// estimate runs conservative backfill natively on the first jobs of the queue.
func (s *Scheduler) estimate(view *state.View, now time.Time) []core.ExpectedStart {
	var p pipeline
	scope := s.scopeOf(assignment{splits: true, components: true, alternatives: true}, view, now)
	scope.Hidden = s.absent.hiddenNodes()
	later := eligible.AfterReservations(scope)
	view, first := s.ranking.First(maxEstimates, scope.Now)
	scope.Source = shortQueue{view, first}
	p.input.Optional.Names, p.input.Optional.View = []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives}, view
	p.selectJobs(scope, maxEstimates)
	p.input.Build(&p.window, view.Index())
	c := cycle.New(&p.input.Picture)
	backfill.Schedule(c, backfill.Options{Mode: backfill.ModeConservative, Reservations: maxEstimates})
	if p.check(c.Plan()) != nil {
		return nil
	}
	return append(earliestStarts(slices.DeleteFunc(p.validator.Expected, hasNoTime)), later...)
}

func hasNoTime(start core.ExpectedStart) bool { return start.At.IsZero() }

// earliestStarts keeps, of a job with reservations in several partitions, those in the partition where it starts first.
func earliestStarts(starts []core.ExpectedStart) []core.ExpectedStart {
	first := make(map[core.JobID]core.ExpectedStart, len(starts))
	for _, start := range starts {
		if known, seen := first[start.Job]; !seen || start.At.Before(known.At) {
			first[start.Job] = start
		}
	}
	return slices.DeleteFunc(starts, func(start core.ExpectedStart) bool { return start.Partition != first[start.Job].Partition })
}

// shortQueue is a view with only some of its pending jobs.
type shortQueue struct {
	*state.View
	jobs []*core.Job
}

func (q shortQueue) Pending() iter.Seq[*core.Job] { return slices.Values(q.jobs) }
