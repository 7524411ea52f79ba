package gate

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
)

// maxCheckedStarts bounds the calls of Conflicts for each rule.
const maxCheckedStarts = 64

// adjustForecast lets a job keep the start that is fixed for it, and defers the others until their openings.
func (x *selection) adjustForecast(ctx context.Context, jobs []*eligible.Candidate, temporary temporaries) {
	var excluded []*eligible.Candidate
	for _, c := range jobs {
		switch {
		case !x.hasTemporaryExclusion(c, temporary):
		case x.queue.Backfill.For(c) != nil:
			*c = *temporary[c]
			x.queue.MakeExclusive(c) // as its claim does
			delete(x.deferred, c)
		case x.availableAt(c) > 0:
			excluded = append(excluded, c)
		}
	}
	for c, first := range x.findOpenings(ctx, excluded, x.queue.Nodes.NewSet()) {
		if first.at < x.availableAt(c) {
			x.postpone(c, x.hindered[c].exclusion, time.UnixMilli(first.at).UTC())
		}
	}
}

// Conflicts returns the jobs whose start in a forecast a rule would refuse, beside the jobs that run by then. It checks only
// the earliest starts. q provides the nodes and the running jobs.
func Conflicts(ctx context.Context, c Cycle, q *eligible.Queue, starts []core.ExpectedStart) (refused map[core.JobID]bool) {
	gates := slices.DeleteFunc(slices.Clone(c.Gates), func(g Gate) bool { return !g.dependsOnRunningJobs() })
	starts = slices.SortedStableFunc(slices.Values(starts), func(a, b core.ExpectedStart) int { return a.At.Compare(b.At) })
	refused = map[core.JobID]bool{}
	var accepted []core.ExpectedStart
	for _, start := range starts[:min(len(starts), maxCheckedStarts)] {
		then := newOutlook(q, func(job *core.Job) bool { return inventory.ExpectedEnd(job) <= start.At.UnixMilli() })
		for _, earlier := range accepted {
			limit := q.Source.Job(earlier.Job).Spec.TimeLimit
			if limit == core.Unlimited || earlier.At.Add(limit).After(start.At) {
				then = then.with(startOfExpected(earlier))
			}
		}
		refuses := func(g Gate) bool {
			source := newRequestSource(c, &g, q, new(plugindata.Reader))
			source.outlook = then
			refuses, _ := source.refuses(ctx, startOfExpected(start), start.At) // after a failure, the forecast stands
			return refuses
		}
		if len(then.started) > 0 && slices.ContainsFunc(gates, refuses) {
			refused[start.Job] = true
		} else {
			accepted = append(accepted, start)
		}
	}
	return refused
}

func startOfExpected(e core.ExpectedStart) core.Start {
	return core.Start{Job: e.Job, Nodes: e.Nodes, Shares: e.Shares, Partition: e.Partition}
}
