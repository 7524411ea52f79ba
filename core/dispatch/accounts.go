package dispatch

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/owner"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// accountOf returns what nodes need beside a job's record to act as its user. payload may be nil. It looks nothing up.
func (t *leaderTerm) accountOf(view *state.View, job *core.Job, payload *core.Payload) *wire.JobAccount {
	account := &wire.JobAccount{Aliases: owner.Aliases(view.Rules().Spec().UserAliases).Of(job.Spec.User)}
	if payload != nil {
		account.Groups = payload.Groups
	}
	if owner.Recurs(job.Spec) {
		if present := t.config.Names.KnownGroupIDs(job.Spec.UID); present != nil {
			account.Groups = present
		}
	}
	return account
}

// accountOf is that of leaderTerm for one of a job's hosts. It does not unpack the payload again for each.
func (s *stepJobs) accountOf(view *state.View, job *core.Job) *wire.JobAccount {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[job.ID]; j != nil && j.job.Attempt == job.Attempt {
		return j.account
	}
	return s.steps.term.accountOf(view, job, view.Payload(job.ID))
}

// interpretChangedOwner completes the report of a node that has refused a job, because its UID or name is another
// account's there. The node stays in service.
func (s *session) interpretChangedOwner(job *core.Job, report core.JobReport) core.JobReport {
	report.State, report.Unstarted, report.Drain, report.FaultyNode = core.JobBootFail, true, "", ""
	if s.node != job.BatchHost() {
		report.FaultyNode = s.node // only such a report stops the script
	}
	return report
}

// holdChangedOwners holds the next attempts of the jobs that a batch ends for a changed owner. After a failure, their
// nodes refuse them again.
func (r *reportBatcher) holdChangedOwners(ctx context.Context, batch []queuedReport) {
	refs := map[string][]core.JobRef{}
	for i := range batch {
		report := &batch[i].report
		if batch[i].kind != jobEnd || report.Reason != owner.ReasonChanged {
			continue
		}
		report.Reason = core.ReasonJobLaunchFailure
		if job := r.job(report.Job); job != nil && job.Attempt == report.Attempt {
			refs[report.Message] = append(refs[report.Message], refToHold(job))
		}
	}
	for why, jobs := range refs {
		if err := r.propose(ctx, owner.Hold(core.JobSelection{Refs: jobs}, why)); err != nil {
			r.logger.Warn("jobs of a former user not held", "jobs", len(jobs), "error", err)
		}
	}
}

// refToHold names a running job, with all its components.
func refToHold(job *core.Job) core.JobRef {
	switch {
	case job.ArrayID != 0:
		return core.JobRef{ID: job.ArrayID, Index: new(job.ArrayIndex)}
	case job.HetLeader() != 0:
		return core.JobRef{ID: job.HetLeader()}
	}
	return core.JobRef{ID: job.ID}
}
