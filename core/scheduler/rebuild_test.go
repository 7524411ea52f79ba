package scheduler

import (
	"fmt"
	"slices"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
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
	if cached == nil { // a question about single jobs, which is not cached
		return ""
	}
	for _, c := range cached.window.Jobs { // both would share a wrong cohort
		spec, terms := *c.Spec, *c.Spec.On()
		spec.Terms, terms.End = &terms, c.Job.Spec.On().End
		if own := eligible.Seconds(spec.LimitAt(cached.queue.Now)); c.TimeLimit != own {
			return fmt.Sprintf("job %d has the time limit %d, but %d by its deadline", c.ID, c.TimeLimit, own)
		}
	}
	fresh := s.rebuilt(cached)
	results := func(p *pipeline) map[string]any {
		q, noted := &p.queue, len(p.queue.Waits)
		defer func() { q.Waits = q.Waits[:noted] }()
		p.window.SetBacklogReasons(q.Limits.Usage)
		var jobs []any
		for _, c := range p.window.Jobs {
			jobs = append(jobs, c.Need, c.Forgoes != nil)
		}
		waits := slices.SortedFunc(slices.Values(q.Waits), func(a, b core.Wait) int { return int(a.Job) - int(b.Job) })
		var lines []byte // cmp is slow on long slices
		byPriority, byAge := q.Lines()
		for _, e := range slices.Concat(slices.Concat(byPriority, byAge)...) {
			lines = fmt.Appendln(lines, q.ID(&e), e.Priority)
		}
		return map[string]any{
			"input": p.input.Picture, "jobs": jobs, "waits": fmt.Sprint(waits), "timed": q.Timed, "next": q.Next,
			"expired": q.Expired, "lines": string(lines),
		}
	}
	return cmp.Diff(results(fresh), results(cached), cmpopts.EquateEmpty())
}

func (s *Scheduler) rebuilt(cached *pipeline) *pipeline {
	fresh := &pipeline{turn: cached.turn}
	fresh.queue.Backfill = cached.queue.Backfill
	fresh.input.Optional.Names, fresh.input.Optional.View = cached.input.Optional.Names, cached.input.Optional.View
	fresh.selectJobs(cached.queue.Scope, s.config.MaxJobs)
	fresh.input.Build(&fresh.window, cached.input.Picture.Cycle)
	return fresh
}

// RebuildKept compares the inputs that the last cycle may have kept with new ones, unless time reorders the queue.
func (s *Scheduler) RebuildKept() (diff string) {
	for _, p := range s.pipelines {
		if p.queue.Unchanged && !p.queue.Priorities.Moving() {
			diff += cmp.Diff(s.rebuilt(p).input.Fingerprint(), p.built.fingerprint)
		}
	}
	return diff
}

// RebuildRanking compares the ranking's answers, about a job that the number selects, with a sort of all pending jobs.
func (s *Scheduler) RebuildRanking(number uint64) string {
	jobs, priorities := slices.Collect(s.view().Pending()), s.view().Priorities(s.clock())
	if len(jobs) == 0 {
		return ""
	}
	priority := map[*core.Job]int64{}
	for _, job := range jobs {
		priority[job] = int64(priorities.Of(job))
	}
	slices.SortStableFunc(jobs, func(a, b *core.Job) int { return int(priority[b] - priority[a]) })
	priorityIn := func(partition string, job core.Job) int64 {
		spec, terms := *job.Spec, *job.Spec.On()
		spec.Partition, spec.Terms, terms.Partitions, job.Spec = partition, &terms, "", &spec
		return int64(priorities.Of(&job))
	}
	own, ahead := int(number%uint64(len(jobs))), map[string]uint32{}
	var want, got []core.JobID
	for _, job := range jobs {
		placeable := job.Reason == core.ReasonNone || eligible.HasQueueReason(job)
		for _, partition := range job.Spec.Partitions() {
			lead := priorityIn(partition, *job) - priorityIn(partition, *jobs[own])
			if (lead > 0 || lead == 0 && job.ID < jobs[own].ID) && (placeable || job.Reason == core.ReasonResources) {
				ahead[partition] += job.Startable()
			}
		}
		if placeable && len(want) < 5 {
			want = append(want, job.ID)
		}
	}
	slices.Sort(want)
	_, first := s.ranking.First(5, s.clock())
	for _, job := range first {
		got = append(got, job.ID)
	}
	fewest := slices.MinFunc(jobs[own].Spec.Partitions(), func(a, b string) int { return int(ahead[a]) - int(ahead[b]) })
	return cmp.Diff([]any{ahead[fewest], want}, []any{s.Explain(jobs[own]).Ahead, got})
}
