package scheduler

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
)

const (
	maxEstimates         = 200
	maxDeferredEstimates = 1000 // the oldest deferred jobs, about whose time the rules are asked

	// maxEstimateRounds bounds the ends of advance reservations and deferrals for which a forecast has the jobs that wait for them.
	maxEstimateRounds = 8

	// estimateLifetime is how long the estimates for one state are reused. Those for an older state are reused for ten
	// times as long as they took, so that frequent requests take a tenth of a CPU at most.
	estimateLifetime = 5 * time.Second
)

// estimates caches the last result of estimate, with its inputs.
type estimates struct {
	mu       sync.Mutex
	starts   []core.ExpectedStart
	index    uint64
	order    *queueOrder
	reserved []core.ExpectedStart
	made     time.Time
	took     time.Duration
}

// Estimates returns the forecast: one plan that has Expected, and around those the next jobs of the queue. It assumes
// that the jobs start in their present order and run to their limits, and binds no policy. Any goroutine may call it.
func (s *Scheduler) Estimates() []core.ExpectedStart {
	view, cache := s.view(), &s.estimates
	cache.mu.Lock()
	defer cache.mu.Unlock()
	now, order, reserved := s.clock(), s.order.Load(), s.Expected()
	age := now.Sub(cache.made).Abs()
	changed := cache.index != view.Index() || cache.order != order || !slices.EqualFunc(cache.reserved, reserved, sameStart)
	if age >= 10*cache.took && (changed || age >= estimateLifetime) {
		cache.starts, cache.index, cache.made = s.estimate(view, now, reserved), view.Index(), now
		cache.order, cache.reserved, cache.took = order, reserved, s.clock().Sub(now)
	}
	return slices.DeleteFunc(slices.Clone(cache.starts), func(start core.ExpectedStart) bool {
		job := view.Job(start.Job)
		return job == nil || job.Startable() == 0
	})
}

// estimate returns the forecast. A plan knows nothing of the rules between its own starts, so the jobs that one would refuse
// beside the others are planned again, on nodes of their own. If that does not help, they have no expected start.
func (s *Scheduler) estimate(view *state.View, now time.Time, reserved []core.ExpectedStart) []core.ExpectedStart {
	now = s.clusterTime(view, now)
	view, first := s.ranking.First(maxEstimates, now)
	starts := s.planQueue(view, now, first, reserved, nil)
	refused := s.conflictsOfForecast(view, now, starts)
	if len(refused) == 0 {
		return starts
	}
	isRefused := func(start core.ExpectedStart) bool { return refused[start.Job] }
	starts = s.planQueue(view, now, first, slices.DeleteFunc(slices.Clone(reserved), isRefused), refused)
	refused = s.conflictsOfForecast(view, now, starts)
	return slices.DeleteFunc(starts, isRefused)
}

// planQueue plans the first jobs of the queue, and then those that wait for each end of an advance reservation or of a
// deferral. Some jobs get whole nodes.
func (s *Scheduler) planQueue(
	view *state.View, now time.Time, first []*core.Job, reserved []core.ExpectedStart, alone map[core.JobID]bool,
) []core.ExpectedStart {
	scope := s.scopeOf(assignment{splits: true, components: true, alternatives: true}, view, now)
	scope.Hidden, scope.Site = s.absent.hiddenNodes(), s.Site()
	first = slices.DeleteFunc(slices.Clone(first), func(job *core.Job) bool { return s.UnknownOrder(job.Spec.Partitions()...) != "" })
	starts, postponed := s.forecast(view, scope, first, reserved, alone, false)
	later := slices.Concat(eligible.AfterReservations(scope), s.afterDeferrals(view, scope), postponed)
	priorities := view.Priorities(now).With(scope.Site)
	starts = slices.DeleteFunc(starts, func(start core.ExpectedStart) bool {
		until, obstructed := obstacle(view, start)
		if !until.IsZero() {
			later = append(later, core.ExpectedStart{Job: start.Job, At: until})
		}
		return obstructed
	})
	slices.SortStableFunc(later, func(a, b core.ExpectedStart) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(priorities.Of(view.Job(b.Job)), priorities.Of(view.Job(a.Job))))
	})
	for round := 0; round < maxEstimateRounds && len(later) > 0; round++ {
		var jobs []*core.Job
		for scope.Now = later[0].At; len(later) > 0 && later[0].At.Equal(scope.Now); later = later[1:] {
			jobs = append(jobs, view.Job(later[0].Job))
		}
		jobs = jobs[:min(len(jobs), maxEstimates)]
		plan, _ := s.forecast(view, scope, jobs, starts, alone, true)
		starts = extend(view, starts, plan, scope.Now)
	}
	return starts
}

// afterDeferrals returns the first jobs that a rule defers until a known time, each with that time.
func (s *Scheduler) afterDeferrals(view *state.View, scope eligible.Scope) []core.ExpectedStart {
	var deferred []*core.Job
	for job := range view.Pending() {
		if job.Reason == core.ReasonPolicy && len(deferred) < maxDeferredEstimates {
			deferred = append(deferred, job)
		}
	}
	if len(deferred) == 0 {
		return nil
	}
	var p pipeline
	scope.Source = shortQueue{view, deferred}
	p.queue.Update(scope)
	s.applyRulesToForecast(&p, view, len(deferred))
	return p.deferralEnds()
}

// deferralEnds returns the jobs that the rules have deferred until a known time, each with that time.
func (p *pipeline) deferralEnds() (later []core.ExpectedStart) {
	for _, d := range p.gates.Deferred {
		if !d.Until.IsZero() {
			later = append(later, core.ExpectedStart{Job: d.Job, At: d.Until})
		}
	}
	return later
}

// extend adds the new jobs of a plan from a later time. A known start that this plan lacks, because its job would not be
// eligible by then, keeps its nodes.
func extend(view *state.View, known, plan []core.ExpectedStart, from time.Time) []core.ExpectedStart {
	unplanned := slices.DeleteFunc(slices.Clone(known), func(k core.ExpectedStart) bool {
		return slices.ContainsFunc(plan, func(p core.ExpectedStart) bool { return p.Job == k.Job && (p.At.Equal(k.At) || p.At.Equal(from)) })
	})
	endsBy := func(start core.ExpectedStart, at time.Time) bool {
		limit := view.Job(start.Job).Spec.TimeLimit
		return limit != core.Unlimited && !start.At.Add(limit).After(at)
	}
	for _, start := range plan {
		collides := func(k core.ExpectedStart) bool {
			return !endsBy(k, start.At) && !endsBy(start, k.At) && slices.ContainsFunc(k.Nodes, func(n string) bool { return slices.Contains(start.Nodes, n) })
		}
		_, obstructed := obstacle(view, start)
		isKnown := slices.ContainsFunc(known, func(k core.ExpectedStart) bool { return k.Job == start.Job })
		if !isKnown && !obstructed && !slices.ContainsFunc(unplanned, collides) {
			known = append(known, start)
		}
	}
	return known
}

// obstacle reports whether advance reservations rule out a start, and until when if they end. A plan knows only those
// that are in the way at its own time.
func obstacle(view *state.View, start core.ExpectedStart) (until time.Time, obstructed bool) {
	rules, spec := view.Rules(), *view.Job(start.Job).Spec
	spec.Partition, spec.TimeLimit = cmp.Or(start.Partition, spec.Partition), cmp.Or(spec.On().MinTime, spec.TimeLimit)
	ground, refusal := rules.Ground(&spec, start.At)
	for _, node := range start.Nodes {
		if by := rules.Shuts(ground, node); by != nil && !rules.Open(ground, node) && !rules.Attracts(&spec) {
			_, until = by.Period(start.At)
			return until, true
		}
	}
	return until, refusal != cluster.Verdict{}
}

// forecast runs conservative backfill natively, behind the gates, on some jobs and those of fixed starts. If the scope's
// time is in the future, the result also has the jobs that start at once. postponed is that of deferralEnds.
func (s *Scheduler) forecast(
	view *state.View, scope eligible.Scope, jobs []*core.Job, fixed []core.ExpectedStart, alone map[core.JobID]bool, future bool,
) (starts, postponed []core.ExpectedStart) {
	var p pipeline
	jobs, fixed = forecastJobs(view, scope.Now, jobs, fixed, future)
	scope.Source = shortQueue{view, jobs}
	p.input.Optional.Names, p.input.Optional.View = []string{abi.InputShares, abi.InputComponents, abi.InputAlternatives}, view
	p.loadReservations(fixed)
	p.queue.Backfill.Firm = true
	p.queue.Update(scope)
	s.applyRulesToForecast(&p, view, len(jobs))
	for _, c := range p.window.Jobs {
		if alone[c.ID] {
			p.queue.MakeExclusive(c)
		}
	}
	p.window.DropPartialJobs()
	cut := p.limitElements(!future)
	p.input.Build(&p.window, view.Index())
	c := cycle.New(&p.input.Picture)
	reservations := maxEstimates + int(maxElements(len(p.queue.Nodes.List)))
	backfill.Schedule(c, backfill.Options{Mode: backfill.ModeConservative, Reservations: reservations, FixedReservations: true})
	plan := c.Plan()
	for i, proposal := range plan.Proposals {
		// The input gives a second to the jobs that have reached their time limits.
		if future && (proposal.Kind == abi.Start || proposal.Kind == abi.Reserve && proposal.At == c.Now+1000) {
			plan.Proposals[i].Kind, plan.Proposals[i].At = abi.Reserve, c.Now
		}
	}
	if p.check(plan) != nil {
		return nil, nil
	}
	return earliestStarts(p.dropBehindUnplanned(view, slices.DeleteFunc(p.validator.Expected, hasNoTime), cut)), p.deferralEnds()
}

// forecastJobs returns by ID the jobs for a forecast from a time on, and the fixed starts that have not ended by then.
// The time for a job that lacks licenses is that of their return, so the first such job appears without them.
func forecastJobs(
	view *state.View, from time.Time, jobs []*core.Job, fixed []core.ExpectedStart, future bool,
) (_ []*core.Job, left []core.ExpectedStart) {
	byID, awaited := map[core.JobID]*core.Job{}, map[core.Gres]bool{}
	add := func(job *core.Job, began time.Time) bool {
		spec, terms := *job.Spec, *job.Spec.On()
		if job.Reason == core.ReasonLicenses && !awaited[terms.Licenses] {
			awaited[terms.Licenses], terms.Licenses, spec.Terms = true, "", &terms
		}
		if future && spec.TimeLimit != core.Unlimited && began.Before(from) {
			spec.TimeLimit -= from.Sub(began).Truncate(time.Second)
			if spec.TimeLimit <= 0 {
				return false
			}
		}
		byID[job.ID] = new(*job)
		byID[job.ID].Spec = &spec
		return true
	}
	for _, start := range fixed {
		if job := view.Job(start.Job); job != nil && job.Startable() > 0 && byID[job.ID] == nil && add(job, start.At) {
			left = append(left, start)
		}
	}
	for _, job := range jobs {
		if byID[job.ID] == nil {
			add(job, from)
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) }), left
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
