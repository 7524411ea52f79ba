package gate

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Counts is what the rules have counted of the running jobs. It is never changed, and may be nil.
type Counts struct {
	version uint64 // changes with the sums
	sums    map[ruleKey]map[string]float64
	jobs    map[ruleKey]map[core.JobID]countedJob
}

// amountsOf returns what a rule has counted of some jobs, in their order, since a sum of fractions depends on it.
func (c *Counts) amountsOf(g *Gate, jobs []*core.Job) (amounts []abi.JobAmount) {
	if c == nil {
		return nil
	}
	counted := c.jobs[g.key()]
	for _, job := range jobs {
		amounts = append(amounts, counted[job.ID].amounts...)
	}
	return amounts
}

func (c *Counts) of(g *Gate) map[string]float64 {
	if c == nil {
		return nil
	}
	return c.sums[g.key()]
}

// versionFor returns a number that changes whenever the counts of one of the rules may have.
func (c *Counts) versionFor(gates ...Gate) uint64 {
	if c == nil || !slices.ContainsFunc(gates, func(g Gate) bool { return g.Has(abi.InputCounts) }) {
		return 0
	}
	return c.version
}

// Counter keeps the Counts current. It asks about a job when that has started, and about all again after verdictLife,
// or after ten times as long as that took. One goroutine at a time may use it. The zero value is ready for Update.
type Counter struct {
	last    Counts
	tallies map[ruleKey]*tally
	sizer   eligible.Sizer
}

// tally is the amounts of one rule.
type tally struct {
	edition  [2]uint64
	data     plugindata.Reader
	began    time.Time // the last count of all jobs
	interval time.Duration
	jobs     map[core.JobID]countedJob
	sums     map[string]float64
}

type countedJob struct {
	attempt uint32
	amounts []abi.JobAmount
}

// Update counts the running jobs of a cycle's view.
func (k *Counter) Update(ctx context.Context, c Cycle, scope eligible.Scope) *Counts {
	tallies := map[ruleKey]*tally{}
	next := &Counts{version: k.last.version, sums: map[ruleKey]map[string]float64{}, jobs: map[ruleKey]map[core.JobID]countedJob{}}
	for i := range c.Gates {
		g := &c.Gates[i]
		if !g.Has(abi.InputCounts) {
			continue
		}
		t := k.tallies[g.key()]
		if t == nil || t.edition != g.Edition {
			t = &tally{edition: g.Edition}
		}
		t.update(ctx, c, g, &k.sizer, scope)
		tallies[g.key()] = t
		next.sums[g.key()], next.jobs[g.key()] = t.sums, t.jobs
	}
	if !maps.EqualFunc(next.sums, k.last.sums, maps.Equal) {
		next.version++
	}
	k.tallies, k.last = tallies, *next
	if len(tallies) == 0 {
		return nil
	}
	return next
}

func (t *tally) update(ctx context.Context, c Cycle, g *Gate, sizer *eligible.Sizer, scope eligible.Scope) {
	all := t.jobs == nil || scope.Now.Sub(t.began).Abs() >= t.interval
	var running []core.JobID
	var uncounted []*eligible.Candidate
	for job := range c.View.Allocated() {
		running = append(running, job.ID)
		if known, found := t.jobs[job.ID]; all || !found || known.attempt != job.Attempt {
			uncounted = append(uncounted, runningCandidate(job))
		}
	}
	if len(uncounted) == 0 && len(running) == len(t.jobs) {
		return
	}
	jobs := make(map[core.JobID]countedJob, len(running))
	began := time.Now()
	for _, id := range running {
		if known, found := t.jobs[id]; found { // it stands if the rule fails
			jobs[id] = known
		}
	}
	sizer.Begin(scope)
	source := requestSource{Cycle: c, gate: g, assessor: &sizer.Assessor, priorities: c.View.Priorities(scope.Now), data: &t.data}
	count := call{Cycle: c, gate: g, purpose: forCounts, now: scope.Now, request: source.counting}
	for batch := range slices.Chunk(uncounted, abi.ScoringBatch) {
		r := count.ask(ctx, batch)
		for _, job := range r.asked {
			jobs[job.ID] = countedJob{attempt: job.Job.Attempt}
		}
		for _, amount := range r.answer.Counted {
			job := r.asked[amount.Index]
			jobs[job.ID] = countedJob{attempt: job.Job.Attempt, amounts: append(jobs[job.ID].amounts, amount)}
		}
	}
	if all {
		t.began = scope.Now
		t.interval = max(verdictLife, 10*time.Since(began))
	}
	var amounts []abi.JobAmount
	for _, id := range running { // in the same order each time, since a sum of fractions depends on it
		amounts = append(amounts, jobs[id].amounts...)
	}
	t.jobs, t.sums = jobs, finiteSums(amounts)
}

func finiteSums(amounts []abi.JobAmount) map[string]float64 {
	sums := abi.SumCounts(amounts)
	for key, sum := range sums {
		if math.IsNaN(sum) {
			sum = 0
		}
		sums[key] = max(-math.MaxFloat64, min(sum, math.MaxFloat64)) // JSON has no infinity
	}
	return sums
}
