package scheduler

import (
	"slices"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Rebuild builds the input of a policy's current call again without caches, and returns how the two differ.
func (s *Scheduler) Rebuild(input *abi.Picture) string {
	var cached *pipeline
	for _, p := range s.pipelines {
		if &p.input.Picture == input {
			cached = p
		}
	}
	fresh := &pipeline{turn: cached.turn}
	fresh.queue.Backfill = cached.queue.Backfill
	fresh.selectJobs(cached.queue.Scope, s.config.MaxJobs)
	fresh.input.Build(&fresh.window, input.Cycle)
	results := func(p *pipeline) map[string]any {
		q, noted := &p.queue, len(p.queue.Waits)
		defer func() { q.Waits = q.Waits[:noted] }()
		p.window.SetBacklogReasons(q.Limits.Usage)
		var jobs []any
		for _, c := range p.window.Jobs {
			jobs = append(jobs, c.Need, c.Forgoes != nil)
		}
		waits := slices.SortedFunc(slices.Values(q.Waits), func(a, b core.Wait) int { return int(a.Job) - int(b.Job) })
		return map[string]any{"input": p.input.Picture, "jobs": jobs, "waits": waits, "timed": q.Timed, "next": q.Next, "expired": q.Expired}
	}
	return cmp.Diff(results(fresh), results(cached), cmpopts.EquateEmpty())
}
