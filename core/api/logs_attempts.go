package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/history"
)

// attemptOutput returns the record of one of a job's attempts, naming the files that have its output now.
func (s *Server) attemptOutput(ctx context.Context, job *core.Job, number uint32) (*core.Job, error) {
	attempts, _, err := s.config.History.Query(ctx, history.Filter{IDs: []core.JobID{job.ID}, Attempts: true})
	if err != nil {
		return nil, err
	}
	attempts = slices.AppendSeq(append(attempts, job), s.config.View().AttemptsEndedSince(0))
	attempts = slices.DeleteFunc(attempts, func(a *core.Job) bool {
		return a.ID != job.ID || !a.SubmittedAt.Equal(job.SubmittedAt) || len(a.Placements) == 0
	})
	slices.SortFunc(attempts, func(a, b *core.Job) int { return cmp.Compare(a.Attempt, b.Attempt) })
	at := slices.IndexFunc(attempts, func(a *core.Job) bool { return a.Attempt == number })
	if at < 0 {
		return nil, core.Refuse(core.NotFound, "output_attempt_unknown", job.DisplayID(), number)
	}
	for _, later := range attempts[at:] {
		if later.Attempt > number && later.State != core.JobBootFail { // that one has opened no file
			return pattern.WithEarlierFiles(attempts[at], later), nil
		}
	}
	return attempts[at], nil
}
