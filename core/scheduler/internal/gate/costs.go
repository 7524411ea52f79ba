package gate

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Costs asks the last rule that knows what a preemption costs about the jobs that can be preempted. It returns a rank for
// each, from 1 for the cheapest, or nil if there is no such rule or it fails as a whole. A job for which it fails costs 0.
func Costs(ctx context.Context, c Cycle, q *eligible.Queue) map[core.JobID]uint32 {
	var g *Gate
	for i := range c.Gates {
		if c.Gates[i].Has(abi.InputCosts) && c.Gates[i].Shadow == nil {
			g = &c.Gates[i]
		}
	}
	if g == nil {
		return nil
	}
	var victims []*eligible.Candidate
	for job := range q.Source.Allocated() {
		if !job.Exiting() && q.Limits.MayBePreempted(job) {
			victims = append(victims, runningCandidate(job))
		}
	}
	source := newRequestSource(c, g, q, new(plugindata.Reader))
	question := call{Cycle: c, gate: g, purpose: forCosts, now: q.Now, request: source.costing}
	costs := make(map[core.JobID]float64, len(victims))
	for batch := range slices.Chunk(victims, abi.ScoringBatch) {
		r := question.ask(ctx, batch)
		if ctx.Err() != nil || r.fault != nil || len(r.answer.Costs) != len(r.asked) {
			return nil
		}
		for i, job := range r.asked {
			costs[job.ID] = r.answer.Costs[i]
		}
		for _, e := range r.answer.Errors {
			costs[r.asked[e.Index].ID] = 0
		}
	}
	var ascending []float64
	for _, job := range victims {
		ascending = append(ascending, costs[job.ID])
	}
	slices.Sort(ascending)
	ranks := make(map[core.JobID]uint32, len(victims))
	for _, job := range victims {
		cheaper, _ := slices.BinarySearch(ascending, costs[job.ID])
		ranks[job.ID] = uint32(cheaper) + 1
	}
	return ranks
}

// runningCandidate stands for a running job in a call.
func runningCandidate(job *core.Job) *eligible.Candidate {
	return &eligible.Candidate{Request: &eligible.Request{Spec: job.Spec}, Job: job, ID: job.ID}
}
