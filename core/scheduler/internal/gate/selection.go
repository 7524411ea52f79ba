package gate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// selection applies the rules to the candidates of one Select. Its methods return early once their context is done, and
// the result is then void.
type selection struct {
	Cycle
	queue        *eligible.Queue
	restrictions *restrictions
	refusals     map[place]refusal
	attempt      int // see partitionChoices

	outlook        *outlook // nil: the rules see the cluster as it is
	isHypothetical bool     // it serves a question of the lookahead

	previous, caches map[cacheKey]*verdictCache // of the last Select, and those that this one has used

	written   map[string][]core.StateChange // by each rule's last call
	deferred  deferrals
	hindered  map[*eligible.Candidate]*hindrance
	restricts bool
}

// deferrals has the candidates that do not pass.
type deferrals map[*eligible.Candidate]Deferral

func (d deferrals) has(c *eligible.Candidate) bool { return d[c].Reason != "" }

// hindrance is what the rules have done to a candidate.
type hindrance struct {
	original eligible.Candidate

	// These come from the rules that depend on running jobs.
	isDeferred bool
	exclusion  string // the first reason; empty: none
}

type cacheKey struct {
	ruleKey
	attempt        int    // of a rule that sees all jobs
	outlook        uint64 // its hash
	isHypothetical bool
}

func newSelection(c Cycle, q *eligible.Queue, caches map[cacheKey]*verdictCache, refusals map[place]refusal) *selection {
	x := &selection{
		Cycle: c, queue: q, restrictions: newRestrictions(q), refusals: refusals,
		previous: caches, caches: map[cacheKey]*verdictCache{}, written: map[string][]core.StateChange{},
	}
	if c.Forecast && x.dependsOnRunningJobs() {
		x.outlook = x.outlookAt(q.Now.UnixMilli())
	}
	return x
}

// judgeAll begins an attempt, and passes the jobs through the refusals and all rules.
func (x *selection) judgeAll(ctx context.Context, jobs []*eligible.Candidate) {
	x.deferred = deferrals{}
	x.hindered = map[*eligible.Candidate]*hindrance{}
	clear(x.restrictions.excluded)
	for i := 0; i < len(jobs) && len(x.refusals) > 0; i++ {
		if r, isRefused := x.refusals[placeOf(jobs[i])]; isRefused && !r.onlyPreemption {
			x.restrict(jobs[i], &ruleVerdict{deferred: r.reason}, r.at)
		}
	}
	x.applyRules(ctx, jobs)
}

// applyRules restricts the jobs that are not deferred yet by the verdicts of each rule in turn.
func (x *selection) applyRules(ctx context.Context, jobs []*eligible.Candidate) {
	for i := range x.Gates {
		g := &x.Gates[i]
		if len(x.deferred) > 0 {
			jobs = slices.DeleteFunc(slices.Clone(jobs), x.deferred.has)
		}
		calls, cache := rounds(jobs), x.cacheOf(g)
		if g.seesAllJobs() {
			calls = calls[:1] // only for a shadow rule are there more
		}
		for _, round := range calls {
			x.ask(ctx, g, cache, round)
			if ctx.Err() != nil {
				return
			}
			if g.Shadow == nil {
				x.applyVerdicts(g, cache, round)
			}
		}
	}
}

func (x *selection) cacheOf(g *Gate) *verdictCache {
	key := cacheKey{ruleKey: g.key()}
	if g.seesAllJobs() {
		key.attempt = x.attempt
	}
	if x.outlook != nil && (g.dependsOnRunningJobs() || g.seesAllJobs()) {
		key.outlook, key.isHypothetical = x.outlook.hash, x.isHypothetical
	}
	x.caches[key] = cmp.Or(x.caches[key], x.previous[key], &verdictCache{})
	return x.caches[key]
}

// rounds divides candidates among the calls of a rule, whose verdicts name jobs: no call has two of the same job. The
// first has each job in the best partition that is left.
func rounds(jobs []*eligible.Candidate) [][]*eligible.Candidate {
	if !slices.ContainsFunc(jobs, func(c *eligible.Candidate) bool { return c.Alternative > 0 }) {
		return [][]*eligible.Candidate{jobs}
	}
	numbers := map[core.JobID][]uint32{}
	for _, c := range jobs {
		numbers[c.ID] = append(numbers[c.ID], c.Alternative)
		slices.Sort(numbers[c.ID])
	}
	var all [][]*eligible.Candidate
	for _, c := range jobs {
		round := slices.Index(numbers[c.ID], c.Alternative)
		for len(all) <= round {
			all = append(all, nil)
		}
		all[round] = append(all[round], c)
	}
	return all
}

// ask brings a rule's verdicts on the jobs up to date.
func (x *selection) ask(ctx context.Context, g *Gate, cache *verdictCache, jobs []*eligible.Candidate) {
	if len(jobs) == 0 {
		return
	}
	q := x.queue
	source := newRequestSource(x.Cycle, g, q, &cache.data)
	source.outlook = x.outlook
	cache.refresh(g, source.hashInputs(), q.Now)
	stale := cache.stale(g, jobs, q.Now)
	if len(stale) == 0 {
		return
	}
	source.countOutlook(ctx)
	question := call{Cycle: x.Cycle, gate: g, purpose: forVerdicts, now: q.Now, request: source.pending}
	r := question.ask(ctx, stale)
	if ctx.Err() != nil {
		return
	}
	verdicts := cache.verdictsOf(g, stale, q, &r)
	switch {
	case g.Shadow != nil && r.fault != nil:
		g.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "job " + stale[0].Job.DisplayID(), Reason: r.fault.Error()})
	case g.Shadow != nil:
		cache.report(g, stale, verdicts)
	case r.data != nil && !x.isHypothetical:
		x.written[g.Name] = plugindata.Changes(x.View, g.Name, r.data.Changes())
	}
	cache.keep(g, stale, verdicts, q.Source)
}

func (x *selection) applyVerdicts(g *Gate, cache *verdictCache, jobs []*eligible.Candidate) {
	mayEnd := g.dependsOnRunningJobs()
	for _, c := range jobs {
		v := cache.verdicts[placeOf(c)]
		h := x.restrict(c, v, cache.since)
		if h == nil || !mayEnd || !v.answered {
			continue
		}
		if v.deferred != "" && c.Count == 0 {
			h.isDeferred = true
		} else if len(v.exclusions) > 0 {
			h.exclusion = cmp.Or(h.exclusion, v.exclusions[0].reason)
		}
	}
}

// restrict applies a verdict from a time to a job, and adds the job to x.deferred if it does not pass. It returns nil if
// the verdict does not hinder the job.
func (x *selection) restrict(c *eligible.Candidate, v *ruleVerdict, since time.Time) *hindrance {
	c.Ranks = cmp.Or(v.ranks, c.Ranks)
	if v.deferred == "" && len(v.exclusions) == 0 {
		return nil
	}
	x.restricts = true
	x.queue.PollAt(since.Add(verdictLife))
	if !v.until.IsZero() {
		x.queue.WakeAt(v.until)
	}
	if x.hindered[c] == nil {
		x.hindered[c] = &hindrance{original: *c}
	}
	d := Deferral{Job: c.ID, Partition: c.Spec.Partition, Shape: c.Shape, Until: v.until}
	d.Reason = x.restrictions.apply(c, v)
	if d.Reason != "" {
		x.deferred[c] = d
	}
	return x.hindered[c]
}

// original returns a candidate as it was before the rules.
func (x *selection) original(c *eligible.Candidate) *eligible.Candidate {
	if h := x.hindered[c]; h != nil {
		return &h.original
	}
	return c
}
