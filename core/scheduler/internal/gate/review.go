package gate

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A policy plans all its starts from one order and one set of verdicts, but each start changes the counts of running
// jobs. So a rule that reads these counts reviews the plan, and the scheduler commits it only as far as the rule would
// still agree. The next pass, with the new counts, plans the rest.

// reorderShare bounds the passes that a change of scores causes: each commits at least this fraction of its starts.
const reorderShare = 8

// refusal is a rule's objection to a planned start. It holds until the counts change, for verdictLife at most.
type refusal struct {
	reason  string
	version uint64 // of the counts
	at      time.Time

	onlyPreemption bool // the job's victims would not have ended its exclusion, so it is not offered them again
}

// review is the result of the rules' review of some starts.
type review struct {
	allowed   int
	refused   place   // the next start, if a rule has refused it
	refusal   refusal // without a reason: none has
	hasFailed bool    // a call has
}

// Review truncates a plan at the first start or preemption that a rule no longer allows. It follows a Select on the same
// queue. Each preemption has its cheapest victim first.
func (s *Stage) Review(ctx context.Context, c Cycle, q *eligible.Queue, plan *core.Plan) {
	starts := startsOf(plan)
	first := s.firstOffered(q, plan)

	// The rules review the starts before the first job that was offered its victims, and then that job without its victims.
	r := reviewStarts(ctx, c, q, nil, starts[:first])
	if r.allowed == first && first < len(starts) {
		r = s.reviewOffered(ctx, c, q, plan, first)
		starts = startsOf(plan)
	}

	if r.refusal.reason != "" {
		lazymap.Set(&s.refusals, r.refused, r.refusal)
	}
	if r.allowed < len(starts) {
		s.Unfinished = !r.hasFailed // a further pass could fail as slowly
		truncate(q, plan, r.allowed)
	}
}

// startsOf returns the starts of a plan, and then those of its preemptions.
func startsOf(plan *core.Plan) []core.Start {
	starts := slices.Clone(plan.Starts)
	for _, preempt := range plan.Preempts {
		starts = append(starts, preempt.Start)
	}
	return starts
}

// truncate leaves so many of startsOf in a plan, and asks for a cycle for the others.
func truncate(q *eligible.Queue, plan *core.Plan, allowed int) {
	plan.Preempts = plan.Preempts[:max(allowed-len(plan.Starts), 0)]
	plan.Starts = plan.Starts[:min(allowed, len(plan.Starts))]
	q.WakeAt(q.Now.Add(refillInterval))
}

func placeOfStart(q *eligible.Queue, start core.Start) place {
	if start.Partition == "" {
		return place{job: start.Job, partition: q.Source.Job(start.Job).Spec.Partition}
	}
	return place{job: start.Job, partition: start.Partition}
}

// reviewStarts asks each rule that counts, about the cluster as it is or about an outlook.
func reviewStarts(ctx context.Context, c Cycle, q *eligible.Queue, o *outlook, starts []core.Start) review {
	r := review{allowed: len(starts)}
	for i := range c.Gates {
		g := &c.Gates[i]
		if !g.Has(abi.InputCounts) || g.Shadow != nil || r.allowed == 0 {
			continue
		}
		source := newRequestSource(c, g, q, new(plugindata.Reader))
		source.outlook = o
		source.countOutlook(ctx)
		own := reviewBy(ctx, source, q, starts[:r.allowed])
		own.hasFailed = own.hasFailed || r.hasFailed
		if own.allowed < r.allowed || own.hasFailed {
			r = own
		}
	}
	return r
}

func reviewBy(ctx context.Context, source *requestSource, q *eligible.Queue, starts []core.Start) review {
	g := source.gate
	request := source.withoutJobs(len(starts))
	request.Starting = true
	var positions []int // in starts, of each job in the request
	for i, start := range starts {
		if !source.Failures.omits(g, placeOfStart(q, start)) {
			request.Jobs = append(request.Jobs, source.plannedJob(start))
			positions = append(positions, i)
		}
	}
	answer, err := g.Call(ctx, request)
	if err != nil && g.Deny { // the verdicts hold for the first start
		return review{allowed: endOfJob(q, starts, 1), hasFailed: true}
	}
	if err != nil || answer.Review == nil {
		return review{allowed: len(starts)}
	}
	refused := int(answer.Review.Allowed)
	reason := answer.Review.Reason
	for _, e := range answer.Errors {
		if g.Deny && int(e.Index) < refused {
			refused, reason = int(e.Index), failureText(e.Function, e.Reason)
		}
	}
	allowed := append(positions, len(starts))[refused]
	for _, index := range answer.Review.Lowered {
		if end := endOfJob(q, starts, positions[index]); end*reorderShare >= len(starts) && end < allowed {
			return review{allowed: end}
		}
	}
	if allowed == len(starts) {
		return review{allowed: allowed}
	}
	return review{
		allowed: allowed, refused: placeOfStart(q, starts[allowed]),
		refusal: refusal{reason: g.Name + ": " + reason, version: source.Counts.versionFor(*g), at: q.Now},
	}
}

// endOfJob returns the least number of starts, from n on, that has at least one and divides no heterogeneous job.
func endOfJob(q *eligible.Queue, starts []core.Start, n int) int {
	n = max(n, 1)
	for n < len(starts) && isSameJob(q, starts[n-1], starts[n]) {
		n++
	}
	return n
}

// isSameJob reports whether two starts are components of one heterogeneous job.
func isSameJob(q *eligible.Queue, a, b core.Start) bool {
	leader := q.Source.Job(a.Job).HetLeader()
	return leader != 0 && leader == q.Source.Job(b.Job).HetLeader()
}

// dropOutdatedRefusals keeps those that hold in a cycle.
func (s *Stage) dropOutdatedRefusals(c Cycle, now time.Time) {
	for at, r := range s.refusals {
		if r.version != c.Counts.versionFor(c.Gates...) || now.Sub(r.at).Abs() >= verdictLife {
			delete(s.refusals, at)
		}
	}
}
