package gate

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// batches calls rules for scores. The zero value is ready to use.
type batches struct {
	size       int // of a batch; 0: the most
	sizer      eligible.Sizer
	priorities *cluster.Priorities
	data       map[string]*plugindata.Reader // by rule
	last       *table                        // its scores stand for the jobs that a rule does not answer for; may be nil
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
			t.set(placeOf(job), scores[i])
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

// call returns the scores of the last rule. Each sees those of the one before as the jobs' priorities, and leaves them to
// the jobs for which it fails. fault is a failure of the last rule, for all jobs or for one.
func (b *batches) call(
	ctx context.Context, c Cycle, gates []Gate, jobs []*eligible.Candidate, failed func(gate string),
) (scores []score, fault error) {
	own := make([]float64, len(jobs))
	rows := make(map[*eligible.Candidate]int, len(jobs))
	for i, job := range jobs {
		own[i] = float64(b.priorities.DefaultFactors(job.Job, job.Spec.Partition).Priority()) - core.BasePriority
		rows[job] = i
	}
	values, unanswered := slices.Clone(own), make([]bool, len(jobs))
	for _, g := range gates {
		r := b.scoringCall(c, &g, func(job *eligible.Candidate) float64 { return values[rows[job]] }).ask(ctx, jobs)
		if r.fault == nil && len(r.answer.Scores) != len(r.asked) {
			r.fault = errors.New("the rule has not scored each job")
			r.asked = nil
		}
		for _, e := range r.answer.Errors {
			r.answer.Scores[e.Index] = values[rows[r.asked[e.Index]]]
		}
		for i, job := range r.asked {
			values[rows[job]] = r.answer.Scores[i]
		}
		for i, job := range jobs {
			unanswered[i] = unanswered[i] || r.fault != nil || r.omitted[job].state == suspected
		}
		if r.fault != nil {
			failed(g.Name)
		}
		fault = r.firstFailure(jobs)
	}
	for i, job := range jobs {
		next := score{spec: job.Job.Spec, value: values[i], isDefault: values[i] == own[i]}
		if unanswered[i] && b.last != nil {
			if known, _ := b.last.get(placeOf(job)); known.spec == job.Job.Spec {
				next = known
			}
		}
		scores = append(scores, next)
	}
	return scores, fault
}

func (b *batches) scoringCall(c Cycle, g *Gate, priorityOf func(*eligible.Candidate) float64) *call {
	data := lazymap.Get(&b.data, g.Name, func() *plugindata.Reader { return &plugindata.Reader{} })
	source := requestSource{Cycle: c, gate: g, assessor: &b.sizer.Assessor, priorities: b.priorities, data: data}
	request := func(jobs []*eligible.Candidate) *abi.GateRequest {
		r := source.pending(jobs)
		r.Scoring = true
		for i, job := range jobs {
			r.Jobs[i].Priority = priorityOf(job)
		}
		return r
	}
	return &call{Cycle: c, gate: g, purpose: forScores, now: b.sizer.Now, request: request}
}
