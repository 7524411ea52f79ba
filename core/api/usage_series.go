package api

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// usageSeries asks a job's nodes for its usage over time, which is as public as the usage of its steps.
func (s stepService) usageSeries(ctx context.Context, id core.JobID, access access) ([]*wire.UsageSeries, []string, error) {
	job := s.server.config.View().Job(id)
	if job == nil {
		past, err := s.server.inHistory(ctx, core.JobRef{ID: id})
		if err != nil {
			return nil, nil, err
		}
		at := slices.IndexFunc(past, func(job *core.Job) bool { return job.ID == id })
		if at < 0 {
			return nil, nil, core.Refuse(core.NotFound, "job_not_found", id)
		}
		job = past[at]
	}
	if err := access.checkVisible([]*core.Job{job}); err != nil || job.Imported() != "" {
		return nil, nil, err
	}
	release, err := s.server.limitStepQuery(callerOf(ctx))
	if err != nil {
		return nil, nil, err
	}
	defer release()
	return s.server.config.Steps.Managers.UsageSeries(ctx, job)
}
