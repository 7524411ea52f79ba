package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/state"
)

// During a move, the listings show the jobs that Slurm still has, as the import has last reported them.

const leaseCheckInterval = 5 * time.Second

// withExternal adds such jobs to the result of resolving a reference.
func withExternal(view *state.View, ref core.JobRef, own []*core.Job, err error) ([]*core.Job, error) {
	external := view.ResolveExternal(ref)
	if len(external) == 0 || (err != nil && core.KindOf(err) != core.NotFound) {
		return own, err
	}
	return slices.Concat(own, external), nil
}

// externalIn returns those that pass a filter, unless their end has been imported meanwhile.
func (s *Server) externalIn(filter history.Filter, past []*core.Job) (jobs []*core.Job) {
	var ended map[core.JobID]time.Time
	for job := range s.config.View().ExternalRecords() {
		if ended == nil {
			ended = map[core.JobID]time.Time{}
			for _, record := range past {
				ended[record.ID] = record.StartedAt
			}
		}
		if started, found := ended[job.ID]; filter.Takes(job) && (!found || !started.Equal(job.StartedAt)) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// externalWarnings says what the running ones hold.
func externalWarnings(view *state.View) []string {
	running, licenses := 0, core.Gres("")
	for job := range view.ExternalRecords() {
		if job.State.Allocated() {
			running, licenses = running+1, licenses.Plus(job.Spec.On().Licenses)
		}
	}
	if running == 0 {
		return nil
	}
	held := "count against the limits"
	if licenses != "" {
		held += " and hold the licenses " + string(licenses)
	}
	return []string{fmt.Sprintf(`jobs that run in Slurm: %d; they %s until %s, unless "rowel import slurm --live" reports them again`,
		running, held, view.ImportLease().Until.UTC().Format(time.RFC3339))}
}

// ExpireImportLease ends the lease of the import once its time is over. The leader runs it until ctx is done.
func (s *Server) ExpireImportLease(ctx context.Context) error {
	for retry.Sleep(ctx, leaseCheckInterval) {
		if until := s.config.View().ImportLease().Until; !until.IsZero() && time.Now().After(until) {
			if _, err := s.config.Replica.Propose(ctx, core.MoveJobs{Expire: true}); err != nil && ctx.Err() == nil {
				s.log.Warn("lease of the import not ended, retrying", "error", err)
			}
		}
	}
	return nil
}
