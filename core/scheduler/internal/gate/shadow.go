package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
)

// shadowReport holds the outcomes that were last reported for the scores of a shadow rule.
type shadowReport struct {
	edition  [2]uint64
	outcomes map[place]string
}

// update reports where a shadow rule would move each of the oldest jobs, in place of the active rule of its name. It
// leaves out the jobs whose outcome has not changed.
func (r *shadowReport) update(ctx context.Context, c Cycle, b *batches, active []Gate, shadow *Gate, scope eligible.Scope) {
	jobs := oldestScoredJobs(c, b, scope)
	if len(jobs) == 0 {
		return
	}
	others := slices.DeleteFunc(slices.Clone(active), func(g Gate) bool { return g.Name == shadow.Name })
	ignoreFailure := func(string) {}
	present, _ := b.call(ctx, c, active, jobs, ignoreFailure)
	proposed, fault := b.call(ctx, c, append(others, *shadow), jobs, ignoreFailure)
	if fault != nil {
		shadow.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "its scores", Reason: fault.Error()})
		return
	}
	last := *r
	*r = shadowReport{edition: shadow.Edition, outcomes: map[place]string{}}
	from, to := positions(present), positions(proposed)
	for i, job := range jobs {
		finding := describeMove(job, from[i], to[i], proposed[i].value)
		r.outcomes[placeOf(job)] = finding.Outcome
		if last.edition != r.edition || last.outcomes[placeOf(job)] != finding.Outcome {
			shadow.Shadow(finding)
		}
	}
}

// oldestScoredJobs returns those of the first batch whose position a score would decide.
func oldestScoredJobs(c Cycle, b *batches, scope eligible.Scope) []*eligible.Candidate {
	for batch := range b.split(c, scope, c.View.Pending()) {
		return slices.DeleteFunc(batch, func(c *eligible.Candidate) bool { return c.Job.Held != core.NotHeld || cluster.Override(c.Job) != 0 })
	}
	return nil
}

func describeMove(job *eligible.Candidate, from, to int, score float64) core.ShadowFinding {
	if to == from {
		return core.ShadowFinding{Outcome: "unmoved"}
	}
	finding := core.ShadowFinding{
		Outcome: "later",
		Subject: "job " + job.Job.DisplayID(),
		Reason:  fmt.Sprintf("position %d instead of %d, with the score %.6g", to, from, score),
	}
	if to < from {
		finding.Outcome = "earlier"
	}
	return finding
}

// positions returns the place of each score in the queue, from 1.
func positions(scores []score) []int {
	order := make([]int, len(scores))
	places := make([]int, len(scores))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(scores[b].value, scores[a].value) })
	for place, i := range order {
		places[i] = place + 1
	}
	return places
}
