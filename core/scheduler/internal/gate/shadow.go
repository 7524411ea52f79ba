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
	var jobs []*eligible.Candidate
	for jobs = range b.split(c, scope, c.View.Pending()) {
		break
	}
	jobs = slices.DeleteFunc(jobs, func(c *eligible.Candidate) bool { return c.Job.Held != core.NotHeld || cluster.Override(c.Job) != 0 })
	if len(jobs) == 0 {
		return
	}
	others, ignore := slices.DeleteFunc(slices.Clone(active), func(g Gate) bool { return g.Name == shadow.Name }), func(string) {}
	now, _ := b.call(ctx, c, active, jobs, ignore)
	then, fault := b.call(ctx, c, append(others, *shadow), jobs, ignore)
	if fault != nil {
		shadow.Shadow(core.ShadowFinding{Outcome: "fault", Subject: "its scores", Reason: fault.Error()})
		return
	}
	last, from, to := *r, positions(now), positions(then)
	*r = shadowReport{shadow.Edition, map[place]string{}}
	for i, job := range jobs {
		at, finding := place{job.ID, job.Spec.Partition}, core.ShadowFinding{}
		finding.Outcome = [...]string{"earlier", "unmoved", "later"}[1+cmp.Compare(to[i], from[i])]
		r.outcomes[at] = finding.Outcome
		if to[i] != from[i] {
			finding.Subject = "job " + job.Job.DisplayID()
			finding.Reason = fmt.Sprintf("position %d instead of %d, with the score %.6g", to[i], from[i], then[i].value)
		}
		if last.edition != r.edition || last.outcomes[at] != finding.Outcome {
			shadow.Shadow(finding)
		}
	}
}

// positions returns the place of each score in the queue, from 1.
func positions(scores []score) []int {
	order, places := make([]int, len(scores)), make([]int, len(scores))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(scores[b].value, scores[a].value) })
	for place, i := range order {
		places[i] = place + 1
	}
	return places
}
