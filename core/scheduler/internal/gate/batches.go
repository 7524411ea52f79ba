package gate

import (
	"cmp"
	"context"
	"iter"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// batches calls gates for scores. The zero value is ready to use.
type batches struct {
	size       int // of a batch; 0: the most
	sizer      eligible.Sizer
	priorities *cluster.Priorities
	data       map[string]*plugindata.Reader // by gate
}

func (b *batches) scoreAll(ctx context.Context, c Cycle, gates []Gate, scope eligible.Scope) *table {
	t := newTable()
	b.score(ctx, c, gates, scope, c.View.Pending(), t)
	return t
}

// score adds jobs to a table, in each of their partitions.
func (b *batches) score(ctx context.Context, c Cycle, gates []Gate, scope eligible.Scope, jobs iter.Seq[*core.Job], t *table) {
	for batch := range b.split(c, scope, jobs) {
		scores, _ := b.call(ctx, c, gates, batch, t.fail)
		if ctx.Err() != nil {
			return
		}
		for i, job := range batch {
			t.set(place{job.ID, job.Spec.Partition}, scores[i])
		}
	}
}

// split yields the candidates of jobs, a batch at a time.
func (b *batches) split(c Cycle, scope eligible.Scope, jobs iter.Seq[*core.Job]) iter.Seq[[]*eligible.Candidate] {
	b.sizer.Begin(scope)
	b.priorities = c.View.Priorities(scope.Now)
	return func(yield func([]*eligible.Candidate) bool) {
		var batch []*eligible.Candidate
		for job := range jobs {
			for _, partition := range job.Spec.Partitions() {
				batch = append(batch, new(b.sizer.Size(job, partition)))
			}
			if len(batch) >= cmp.Or(b.size, abi.ScoringBatch) {
				if !yield(batch) {
					return
				}
				batch = batch[:0]
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

// call returns the scores of the last gate that answers. Each gate sees those of the one before as the jobs' priorities.
func (b *batches) call(ctx context.Context, c Cycle, gates []Gate, jobs []*eligible.Candidate, failed func(gate string)) (scores []score, fault error) {
	own := make([]float64, len(jobs))
	for i, job := range jobs {
		own[i] = float64(b.priorities.DefaultFactors(job.Job, job.Spec.Partition).Priority()) - core.BasePriority
	}
	if b.data == nil {
		b.data = map[string]*plugindata.Reader{}
	}
	values := own
	for _, g := range gates {
		b.data[g.Name] = cmp.Or(b.data[g.Name], &plugindata.Reader{})
		request := newRequest(c, &g, &b.sizer.Assessor, b.priorities, jobs, b.data[g.Name].Read(c.View, g.Name, g.Inputs))
		request.Scoring = true
		for i, value := range values {
			request.Jobs[i].Priority = value
		}
		answer, err := g.Call(ctx, request)
		if err != nil || len(answer.Scores) != len(jobs) {
			failed(g.Name)
		} else {
			values = answer.Scores
		}
		fault = err
	}
	for i, job := range jobs {
		scores = append(scores, score{job.Job.Spec, values[i], values[i] == own[i]})
	}
	return scores, fault
}
