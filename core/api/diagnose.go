package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/wire"
)

// diagnose describes one of the records that a reference names, none of which is pending.
func (s *Server) diagnose(ctx context.Context, jobs []*core.Job) (*wire.ExplainResponse, error) {
	job, access := slices.MinFunc(jobs, byInterest), s.jobAccessOf(ctx)
	if !access.seesFullRecord(job) {
		return &wire.ExplainResponse{Job: redacted(job), Diagnosis: &wire.Diagnosis{}}, nil
	}
	diagnosis := &core.Diagnosis{}
	if nodes, asks := s.config.Agents.(diagnose.Nodes); asks && len(job.Placements) > 0 {
		release, err := s.limitStepQuery(callerOf(ctx))
		if err != nil {
			return nil, err
		}
		defer release()
		diagnosis, job = diagnose.Attempt(s.readingAs(ctx, job), nodes, job, access.Role >= core.RoleUser && access.owns(job))
	}
	diagnosis.Previous = s.previousAttempt(ctx, job)
	answer := wire.FromExplanation(&core.Explanation{Job: job, Diagnosis: diagnosis})
	answer.Job = access.fullRecord(job)
	wire.RepairText(answer.GetDiagnosis())
	return answer, nil
}

// byInterest puts the record first that has failed first, and then one that runs.
func byInterest(a, b *core.Job) int {
	rank := func(job *core.Job) int {
		switch {
		case job.State == core.JobCompleted || job.State == core.JobCancelled:
			return 2
		case job.State.Terminal():
			return 0
		}
		return 1
	}
	follows := func(job *core.Job) uint32 { return min(job.Spec.On().HetOffset, 1) } // the leader has the script and the steps
	return cmp.Or(cmp.Compare(follows(a), follows(b)), cmp.Compare(rank(a), rank(b)), a.EndedAt.Compare(b.EndedAt))
}

// previousAttempt says how the last of a job's earlier attempts has ended, or returns "".
func (s *Server) previousAttempt(ctx context.Context, job *core.Job) string {
	number := history.AttemptOf(job)
	if number <= 1 {
		return ""
	}
	filter := history.Filter{IDs: []core.JobID{job.ID}, Attempts: true, Limit: defaultHistoryLimit}
	live := s.unarchivedJobs(filter)
	past, _, _ := s.config.History.Query(ctx, filter) // without it, the diagnosis lacks a sentence
	earlier := slices.DeleteFunc(history.Merge(past, live), func(a *core.Job) bool {
		return a.ID != job.ID || !a.QueuedAgain() || a.Attempt >= number || len(a.Placements) == 0
	})
	if len(earlier) == 0 {
		return ""
	}
	return diagnose.Ended(slices.MaxFunc(earlier, func(a, b *core.Job) int { return cmp.Compare(a.Attempt, b.Attempt) }))
}
