package gate

import (
	"context"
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
}

// Review returns how many of a plan's starts may be committed. It follows a Select on the same queue.
func (s *Stage) Review(ctx context.Context, c Cycle, q *eligible.Queue, starts []core.Start) (allowed int) {
	allowed, s.failedReview = len(starts), false
	for i := range c.Gates {
		if g := &c.Gates[i]; g.Has(abi.InputCounts) && g.Shadow == nil && allowed > 0 {
			allowed = s.reviewBy(ctx, c, g, q, starts[:allowed])
		}
	}
	if allowed < len(starts) {
		s.Unfinished = !s.failedReview
		q.WakeAt(q.Now.Add(refillInterval))
	}
	return allowed
}

func (s *Stage) reviewBy(ctx context.Context, c Cycle, g *Gate, q *eligible.Queue, starts []core.Start) (allowed int) {
	source := requestSource{Cycle: c, gate: g, assessor: &q.Assessor, priorities: q.Priorities, data: new(plugindata.Reader)}
	request := source.withoutJobs(len(starts))
	request.Starting = true
	var positions []int // in starts, of each job in the request
	for i, start := range starts {
		job := source.plannedJob(start)
		if !c.Failures.omits(g, place{job: start.Job, partition: job.Partition}) {
			request.Jobs, positions = append(request.Jobs, job), append(positions, i)
		}
	}
	answer, err := g.Call(ctx, request)
	if err != nil && g.Deny { // the verdicts hold for the first start, and a further pass could fail as slowly
		s.failedReview = true
		return endOfJob(q, starts, 1)
	}
	if err != nil || answer.Review == nil {
		return len(starts)
	}
	refused, reason := int(answer.Review.Allowed), answer.Review.Reason
	for _, e := range answer.Errors {
		if g.Deny && int(e.Index) < refused {
			refused, reason = int(e.Index), failureText(e.Function, e.Reason)
		}
	}
	allowed = append(positions, len(starts))[refused]
	for _, index := range answer.Review.Lowered {
		if end := endOfJob(q, starts, positions[index]); end*reorderShare >= len(starts) && end < allowed {
			return end
		}
	}
	if allowed < len(starts) {
		at := place{job: starts[allowed].Job, partition: request.Jobs[refused].Partition}
		lazymap.Set(&s.refusals, at, refusal{reason: g.Name + ": " + reason, version: c.Counts.versionFor(*g), at: q.Now})
	}
	return allowed
}

// endOfJob returns the least number of starts, from n on, that has at least one and divides no heterogeneous job.
func endOfJob(q *eligible.Queue, starts []core.Start, n int) int {
	leaderOf := func(i int) core.JobID { return q.Source.Job(starts[i].Job).HetLeader() }
	n = max(n, 1)
	for n < len(starts) && leaderOf(n) != 0 && leaderOf(n) == leaderOf(n-1) {
		n++
	}
	return n
}

// dropOutdatedRefusals keeps those that hold in a cycle.
func (s *Stage) dropOutdatedRefusals(c Cycle, now time.Time) {
	for at, r := range s.refusals {
		if r.version != c.Counts.versionFor(c.Gates...) || now.Sub(r.at).Abs() >= verdictLife {
			delete(s.refusals, at)
		}
	}
}
