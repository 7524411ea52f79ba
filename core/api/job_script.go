package api

import (
	"context"
	"slices"
	"time"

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
	if !access.readsScript(job) {
		return nil, core.Refuse(core.Denied, "script_denied", job.DisplayID())
	}
	if config := s.server.config.Imports; finished && config != nil {
		stored, err := config.History.ScriptWithRerun(job, time.Now().Add(-view.Rules().Spec().Jobs.RerunEnvironmentLife()))
		if err != nil {
			return nil, err
		}
		if len(stored.GetScript())+len(stored.GetEnvironment()) > 0 {
			return history.ForReader(stored, access.hasSubmitted(job)), nil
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
