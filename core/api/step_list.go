package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxStepJobs  = 10_000  // in one request
	maxStepPage  = 10_000  // steps read from the history for one response
	maxStepBytes = 8 << 20 // of one response, by core.Step.Size
)

// list reads the agents, the state and the history in the order in which a step passes through them, so that
// it misses none that moves on meanwhile.
func (s stepService) list(ctx context.Context, q *wire.ListStepsRequest) (*wire.ListStepsResponse, error) {
	if n := len(q.GetJobs()); n > maxStepJobs {
		return nil, core.Refuse(core.Invalid, "step_jobs_too_many", n, maxStepJobs)
	}
	at := q.GetFrom()
	from := core.StepKey{Job: core.JobID(at.GetJob()), Attempt: at.GetAttempt(), ID: core.StepID(at.GetStep())}
	var ids []core.JobID
	for _, id := range slices.Compact(slices.Sorted(slices.Values(q.GetJobs()))) {
		if core.JobID(id) >= from.Job {
			ids = append(ids, core.JobID(id))
		}
	}
	access := s.server.jobAccessOf(ctx)
	answer := &wire.ListStepsResponse{Strict: !s.server.config.View().WasNonStrict()} // for the commands of 0.7.0
	var steps []core.Step
	var err error
	if q.GetAssignments() {
		answer.Assignments, err = s.assignments(ctx, ids, access)
		return answer, err
	}
	if q.GetUsageSeries() && len(ids) > 0 {
		answer.UsageSeries, answer.UnreachableNodes, err = s.usageSeries(ctx, ids[0], access)
		return answer, err
	}
	if !q.GetStale() {
		release, err := s.server.limitStepQuery(callerOf(ctx))
		if err != nil {
			return nil, err
		}
		running := runningJobs(s.server.config.View(), ids, access)
		steps, answer.UnreachableNodes, err = s.server.config.Steps.Managers.LiveSteps(ctx, running, !q.GetRunning(), q.GetBatch())
		if release(); err != nil {
			return nil, err
		}
	}
	var next *core.StepKey
	if !q.GetRunning() {
		var finished []core.Step
		if finished, next, err = s.finishedSteps(ctx, ids, from, q.GetArchive()); err != nil {
			return nil, err
		}
		steps = append(finished, steps...)
	}
	steps, next = stepPage(steps, from, next)
	if next != nil {
		answer.Next = &wire.StepPosition{Job: uint64(next.Job), Attempt: next.Attempt, Step: uint32(next.ID)}
	}
	steps, err = s.visibleSteps(ctx, access, steps, q.GetArchive())
	answer.Steps = wire.FromSteps(steps)
	return answer, err
}

func (s stepService) assignments(ctx context.Context, ids []core.JobID, access access) ([]*wire.NodeAssignment, error) {
	release, err := s.server.limitStepQuery(callerOf(ctx))
	if err != nil {
		return nil, err
	}
	defer release()
	return s.server.config.Steps.Managers.Assignments(ctx, runningJobs(s.server.config.View(), ids, access))
}

// runningJobs returns the jobs among ids that hold nodes and that the caller may know of.
func runningJobs(view *state.View, ids []core.JobID, access access) (jobs []*core.Job) {
	for _, id := range ids {
		if job := view.Job(id); job != nil && job.State.Allocated() && access.checkVisible([]*core.Job{job}) == nil {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// finishedSteps returns steps of the history and then of the state, with duplicates. If next is not nil, the
// history has more from that key on.
func (s stepService) finishedSteps(
	ctx context.Context, ids []core.JobID, from core.StepKey, archive bool,
) (steps []core.Step, next *core.StepKey, err error) {
	past, view := s.server.config.Steps.History, s.server.config.View()
	if archive {
		if _, err := s.server.historyStore(archive); err != nil {
			return nil, nil, err
		}
		past = s.server.config.Steps.Archive
	}
	steps, more, err := past.Steps(ctx, ids, from, maxStepPage)
	if err != nil {
		return nil, nil, err
	}
	if more {
		next = new(steps[len(steps)-1].StepKey)
	}
	for batch := range view.StepsSince(0) {
		for i := range batch.Steps {
			if _, wanted := slices.BinarySearch(ids, batch.Steps[i].Job); wanted {
				steps = append(steps, batch.Steps[i])
			}
		}
	}
	return steps, next, nil
}

// stepPage sorts steps and returns those in [from, until) that fit in a response, with the key at which the next
// page starts. Of duplicates it keeps the first of the newest job, and the imported ones.
func stepPage(steps []core.Step, from core.StepKey, until *core.StepKey) (page []core.Step, next *core.StepKey) {
	page = slices.DeleteFunc(steps, func(s core.Step) bool {
		return s.Compare(from) < 0 || until != nil && s.Compare(*until) >= 0
	})
	slices.SortStableFunc(page, func(a, b core.Step) int {
		if order := a.Compare(b.StepKey); order != 0 {
			return order
		}
		return b.JobSubmittedAt.Compare(a.JobSubmittedAt)
	})
	page = slices.CompactFunc(page, func(a, b core.Step) bool { return a.StepKey == b.StepKey && a.Imported == b.Imported })
	size := 0
	for i := range page {
		if size += page[i].Size(); size > maxStepBytes {
			return page[:i], &page[i].StepKey
		}
	}
	return page, until
}

// visibleSteps applies the privacy rules of their jobs to sorted steps.
func (s stepService) visibleSteps(ctx context.Context, v access, steps []core.Step, archive bool) ([]core.Step, error) {
	privacy := v.rules.Spec().Rights.OthersJobs
	if v.Role >= core.RoleOperator {
		return steps, nil
	}
	visible := steps[:0]
	var inFull, readsScript bool
	var previous core.Step
	for _, step := range steps {
		withoutLine := step.Imported.WithoutCommandLine()
		if privacy == "" && withoutLine == step.Imported {
			visible = append(visible, step)
			continue
		}
		if step.Job != previous.Job || !step.JobSubmittedAt.Equal(previous.JobSubmittedAt) {
			job, err := s.jobOf(ctx, &step, archive)
			if err != nil {
				return nil, err
			}
			previous = step
			inFull = privacy == "" || (job != nil && v.owns(job))
			readsScript = job != nil && v.readsScript(job)
		}
		if !readsScript {
			step.Imported = withoutLine
		}
		if !inFull {
			step.Name, step.Message, step.Imported = "", "", step.Imported.Resources()
		}
		if inFull || privacy == core.OthersRedacted {
			visible = append(visible, step)
		}
	}
	return visible, nil
}

// jobOf returns a record of the job that a step belongs to, or nil if none is kept.
func (s stepService) jobOf(ctx context.Context, step *core.Step, archive bool) (*core.Job, error) {
	matches := func(job *core.Job) bool {
		return job != nil && job.ID == step.Job && job.SubmittedAt.Equal(step.JobSubmittedAt)
	}
	if job := s.server.config.View().Job(step.Job); matches(job) {
		return job, nil
	}
	past, err := s.server.historyStore(archive)
	if err != nil {
		return nil, err
	}
	jobs, _, err := past.Query(ctx, history.Filter{IDs: []core.JobID{step.Job}, Attempts: true})
	if i := slices.IndexFunc(jobs, matches); i >= 0 {
		return jobs[i], nil
	}
	return nil, err
}
