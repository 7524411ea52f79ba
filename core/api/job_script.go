package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// script returns a job's script and environment.
func (s historyService) script(ctx context.Context, q *wire.ScriptRequest) (*wire.JobScript, error) {
	view := s.server.config.View()
	job, err := s.jobOf(ctx, view, q)
	if err != nil {
		return nil, err
	}
	access, finished := s.server.jobAccessOf(ctx), job.State.Terminal()
	// The history outlasts accounts, and a UID may have been given to another user since.
	owner := access.UID == job.Spec.UID && access.User == job.Spec.User
	ofFormerUser := finished && !owner && access.Role < core.RoleOperator
	if !access.owns(job) || ofFormerUser {
		return nil, core.Refuse(core.Denied, "script_denied", job.DisplayID())
	}
	if config := s.server.config.Imports; finished && config != nil {
		stored, err := config.History.Scripts([]*wire.JobKey{history.KeyOf(job)})
		if err != nil {
			return nil, err
		}
		if len(stored[0].GetScript())+len(stored[0].GetEnvironment()) > 0 {
			return history.ForReader(stored[0], owner), nil
		}
	}
	payload, rules := view.Payload(job.ID), &view.Rules().Spec().Jobs
	if payload == nil || view.Job(job.ID) != job {
		return &wire.JobScript{}, nil
	}
	kept := rules.KeepsScript(job, len(payload.Script))
	return history.ScriptOf(payload, !finished || kept, !finished || rules.StoreEnvironments), nil
}

// jobOf returns the record that a request names. Of an array or heterogeneous job it prefers the one with that ID.
func (s historyService) jobOf(ctx context.Context, view *state.View, q *wire.ScriptRequest) (*core.Job, error) {
	ref := wire.ToJobRef(q.GetRef())
	jobs, err := s.server.resolve(ctx, view, ref)
	if q.GetSubmittedAt() != nil {
		other := func(job *core.Job) bool { return !job.SubmittedAt.Equal(q.GetSubmittedAt().AsTime()) }
		if jobs = slices.DeleteFunc(slices.Clone(jobs), other); !slices.ContainsFunc(jobs, func(job *core.Job) bool { return job.ID == ref.ID }) {
			var past []*core.Job
			past, _, err = s.server.config.History.Query(ctx, history.Filter{IDs: []core.JobID{ref.ID}, Attempts: true})
			jobs = append(jobs, slices.DeleteFunc(past, other)...)
		}
	}
	switch {
	case err != nil:
		return nil, err
	case len(jobs) == 0:
		return nil, core.Refuse(core.NotFound, "job_not_found", ref.ID)
	case ref.Index != nil || ref.Offset != nil:
		return jobs[0], nil
	}
	return jobs[max(slices.IndexFunc(jobs, func(job *core.Job) bool { return job.ID == ref.ID }), 0)], nil
}
