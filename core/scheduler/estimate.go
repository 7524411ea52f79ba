package scheduler

import (
	"cmp"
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
	scope := s.scopeOf(assignment{splits: true}, view, now)
	scope.Source, scope.Hidden = firstJobs(view, scope.Now), s.absent.hiddenNodes()
	p.input.Optional.Names, p.input.Optional.View = []string{abi.InputShares}, view
	p.selectJobs(scope, maxEstimates)
	p.input.Build(&p.window, view.Index())
	c := cycle.New(&p.input.Picture)
	backfill.Schedule(c, backfill.Options{Mode: backfill.ModeConservative, Reservations: maxEstimates})
	if p.check(c.Plan()) != nil {
		return nil
	}
	return slices.DeleteFunc(p.validator.Expected, hasNoTime)
}

func hasNoTime(start core.ExpectedStart) bool { return start.At.IsZero() }

// shortQueue is a view with only some of its pending jobs.
type shortQueue struct {
	*state.View
	jobs []*core.Job
}

func (q shortQueue) Pending() iter.Seq[*core.Job] { return slices.Values(q.jobs) }

// firstJobs selects the jobs of the highest priority among those that wait for resources or for their turn.
func firstJobs(view *state.View, now time.Time) shortQueue {
	type ranked struct {
		job      *core.Job
		priority uint32
	}
	var first []ranked
	var least uint32 // a later job must exceed it
	trim := func() {
		slices.SortStableFunc(first, func(a, b ranked) int { return cmp.Compare(b.priority, a.priority) })
		if len(first) > maxEstimates {
			first, least = first[:maxEstimates], first[maxEstimates-1].priority
		}
	}
	priorities := view.Priorities(now)
	for job := range view.Pending() {
		if job.Reason != core.ReasonNone && !eligible.HasQueueReason(job) {
			continue
		}
		if priority := priorities.Of(job); priority > least || len(first) < maxEstimates {
			if first = append(first, ranked{job, priority}); len(first) == 2*maxEstimates {
				trim()
			}
		}
	}
	trim()
	q := shortQueue{View: view}
	for _, r := range first {
		q.jobs = append(q.jobs, r.job)
	}
	slices.SortFunc(q.jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	return q
}
