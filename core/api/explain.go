package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

// Forecast is what the server asks of the scheduler beside it.
type Forecast interface {
	// Explain says why a pending job waits.
	Explain(job *core.Job) core.Explanation
	// Foresee does so for a job that is in no queue.
	Foresee(job *core.Job) core.Explanation
	// Expected returns the starts that the last plan expects. Only a leader knows any.
	Expected() []core.ExpectedStart
	// Site returns the priorities that plugins give.
	Site() cluster.Site
	// UnknownOrder names a policy that takes the jobs of these partitions, or of any, in an order that it does not report.
	UnknownOrder(partitions ...string) (policy string)
}

// explain says why a job waits, and on request how one that has started is doing.
func (s jobService) explain(ctx context.Context, _ identity, q *wire.ExplainRequest) (*wire.ExplainResponse, error) {
	if err := s.server.config.Replica.Barrier(ctx); err != nil {
		return nil, err
	}
	jobs, err := s.server.resolve(ctx, s.server.config.View(), wire.ToJobRef(q.GetRef()))
	access := s.server.jobAccessOf(ctx)
	if err == nil {
		err = access.checkVisible(jobs)
	}
	if err != nil {
		return nil, err
	}
	for _, job := range jobs {
		if job.State == core.JobPending {
			if index := wire.ToJobRef(q.GetRef()).Index; index != nil && job.ArrayMaster() && job.Awaits != nil {
				job = new(job.Element(*index)) // with aftercorr, each has its own answer
			}
			explanation := s.server.config.Forecast.Explain(job)
			answer := wire.FromExplanation(&explanation)
			answer.Job = access.fullRecord(explanation.Job)
			if !access.seesFullRecord(job) {
				answer.Job, answer.Message, answer.Coded = redacted(job), "", nil
			} else if q.GetDiagnose() && job.Attempt > 0 {
				answer.Diagnosis = &wire.Diagnosis{Previous: s.server.previousAttempt(ctx, job)}
			}
			return answer, nil
		}
	}
	if q.GetDiagnose() {
		return s.server.diagnose(ctx, jobs)
	}
	return nil, core.Refuse(core.Conflict, "not_pending", jobs[0].DisplayID(), jobs[0].State)
}

// expected lists the starts that the last plan expects, and the estimates for further jobs if the Forecast has any.
func (s jobService) expected(ctx context.Context, _ identity, _ *wire.ExpectedRequest) (*wire.ExpectedResponse, error) {
	answer, view, access := &wire.ExpectedResponse{}, s.server.config.View(), s.server.jobAccessOf(ctx)
	for _, start := range s.server.expectedStarts() {
		if job := view.Job(start.Job); job == nil || access.checkVisible([]*core.Job{job}) != nil {
			continue
		}
		answer.Starts = append(answer.Starts, wire.FromExpectedStart(start))
	}
	return answer, nil
}

func (s *Server) expectedStarts() []core.ExpectedStart {
	if estimator, ok := s.config.Forecast.(interface{ Estimates() []core.ExpectedStart }); ok {
		return estimator.Estimates()
	}
	return s.config.Forecast.Expected()
}
