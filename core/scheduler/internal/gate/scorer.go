package gate

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/scheduler/internal/changes"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxNewJobs bounds the jobs that a cycle waits for. Further ones have their own priority until the next refresh.
const maxNewJobs = 10_000

// maxFollowedJobs is the longest queue that is scored again at once when the counts change. A longer one follows them
// with each refresh.
const maxFollowedJobs = 10_000

// longInterval is the most time between two refreshes, unless one takes more than half of it. Until then, they take a
// tenth of the time.
const longInterval = 45 * time.Second

// Scorer keeps the Scores current. It scores new and changed jobs at once, and all jobs again after verdictLife. One
// goroutine at a time may use it. The zero value is ready for Update.
type Scorer struct {
	Scores *Scores // nil: no rule scores
	Active bool    // a rule scores, perhaps only as a shadow

	// Background lets a long queue be scored beside the cycles. Stop must follow.
	Background bool

	edition  uint64 // of the rules
	counted  uint64 // the version of the counts with which all jobs were last scored at once
	changes  changes.Tracker
	batches  batches
	began    time.Time // of the last refresh
	interval time.Duration
	running  *refresh // nil: none
	shadowed shadowReport
}

// refresh scores all jobs in a goroutine.
type refresh struct {
	cancel context.CancelFunc
	done   chan struct{}
	scores *Scores       // valid after done; nil: the rules have changed
	took   time.Duration // likewise
	since  []*core.Job   // scored by Update in the meantime

	superseded bool // Update has scored all jobs in the meantime
}

// Update scores the jobs of a scope that need it. take returns the active rules, and what to call after using them. An
// error means that ctx is done.
func (s *Scorer) Update(ctx context.Context, take func() (Cycle, func()), scope eligible.Scope) error {
	c, done := take()
	defer done()
	active, shadows, edition := scoring(c.Gates)
	if edition != s.edition {
		s.Stop()
		s.edition = edition
		if len(active) > 0 {
			s.Scores = &Scores{table: newTable()}
		}
	}
	s.Active = len(active)+len(shadows) > 0
	due := s.running == nil && scope.Now.Sub(s.began).Abs() >= s.interval
	if due {
		s.began, s.interval = scope.Now, verdictLife
	}
	if s.Scores != nil {
		s.updateScores(ctx, c, take, scope, due)
	}
	if due && len(shadows) > 0 {
		s.shadowed.update(ctx, c, &s.batches, active, &shadows[0], scope)
	}
	return ctx.Err()
}

// updateScores scores the new jobs, or all of them if that is due or the counts have changed.
func (s *Scorer) updateScores(ctx context.Context, c Cycle, take func() (Cycle, func()), scope eligible.Scope, isDue bool) {
	active, _, _ := scoring(c.Gates)
	s.adopt()
	s.batches.last = s.Scores.table
	counts := c.Counts.versionFor(active...)
	followsCounts := counts != s.counted && (!s.Background || isShort(c.View))
	if followsCounts || (isDue && !s.Background) {
		s.scoreAll(ctx, c, active, scope)
		s.counted = counts
		return
	}
	hasLeftSome := s.scoreNew(ctx, c, active, scope)
	switch {
	case !hasLeftSome && !isDue:
	case len(s.Scores.jobs) <= abi.ScoringBatch:
		s.scoreAll(ctx, c, active, scope)
	case s.running == nil && s.Background:
		s.start(ctx, take, scope)
	}
}

// Stop ends a refresh and forgets all scores.
func (s *Scorer) Stop() {
	if s.running != nil {
		s.running.cancel()
		<-s.running.done
	}
	*s = Scorer{Background: s.Background}
}

// scoring selects the rules that score. edition is that of the active ones, and 0 without any.
func scoring(gates []Gate) (active, shadows []Gate, edition uint64) {
	for _, g := range gates {
		switch {
		case !g.Has(abi.InputScoring):
		case g.Shadow != nil:
			shadows = append(shadows, g)
		default:
			active = append(active, g)
			edition = mix(edition, g.editionHash()) | 1
		}
	}
	return active, shadows, edition
}

// scoreNew scores the jobs whose request has no score, and reports whether it has left some out.
func (s *Scorer) scoreNew(ctx context.Context, c Cycle, gates []Gate, scope eligible.Scope) (more bool) {
	candidates := c.View.Pending()
	if changed, ok := s.changes.Next(c.View); ok {
		candidates = slices.Values(changed)
	}
	var jobs []*core.Job
	for job := range candidates {
		if known, _ := s.Scores.get(place{job: job.ID, partition: job.Spec.Partition}); job.State != core.JobPending || known.spec == job.Spec {
			continue
		}
		more = s.Background && len(jobs) == maxNewJobs
		if more {
			break
		}
		jobs = append(jobs, job)
	}
	if len(jobs) > 0 {
		s.batches.score(ctx, c, gates, scope, slices.Values(jobs), s.Scores.table)
		s.Scores = s.Scores.with(jobs)
	}
	if s.running != nil {
		s.running.since = append(s.running.since, jobs...)
	}
	return more
}

func isShort(view *state.View) bool {
	jobs := 0
	for range view.Pending() {
		jobs++
		if jobs > maxFollowedJobs {
			return false
		}
	}
	return true
}

func (s *Scorer) scoreAll(ctx context.Context, c Cycle, gates []Gate, scope eligible.Scope) {
	s.Scores = scoresOf(s.batches.scoreAll(ctx, c, gates, scope), s.Scores.scale != nil)
	if s.running != nil {
		s.running.superseded = true
	}
}

func (s *Scorer) start(ctx context.Context, take func() (Cycle, func()), scope eligible.Scope) {
	ctx, cancel := context.WithCancel(ctx)
	r := &refresh{cancel: cancel, done: make(chan struct{})}
	edition := s.edition
	s.running, s.began = r, scope.Now
	b := &batches{size: abi.ScoringBatch / 10, last: s.Scores.table} // a cycle may wait for one batch
	scaled := s.Scores.scale != nil
	go func() {
		defer close(r.done)
		c, done := take()
		defer done()
		if active, _, current := scoring(c.Gates); current == edition {
			began := time.Now()
			r.scores = scoresOf(b.scoreAll(ctx, c, active, scope), scaled)
			r.took = time.Since(began)
		}
	}()
}

// adopt publishes the result of a refresh that has ended.
func (s *Scorer) adopt() {
	r := s.running
	if r == nil || !chans.Closed(r.done) {
		return
	}
	r.cancel()
	s.running = nil
	s.interval = max(verdictLife, 2*r.took, min(10*r.took, longInterval))
	if r.scores == nil || r.superseded {
		return
	}
	for _, job := range r.since {
		for _, partition := range job.Spec.Partitions() {
			at := place{job: job.ID, partition: partition}
			known, _ := s.Scores.get(at)
			r.scores.set(at, known)
		}
	}
	s.Scores = r.scores.with(r.since)
}
