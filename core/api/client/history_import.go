package client

import (
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Script returns a job's script and environment. Those of a finished job are empty unless the specification stores
// them. submitted selects among jobs with the same ID; if it is zero, the newest is taken.
func (c *Client) Script(ctx context.Context, ref core.JobRef, submitted time.Time) (script *wire.JobScript, err error) {
	request := &wire.ScriptRequest{Ref: wire.FromJobRef(ref), SubmittedAt: wire.FromTime(submitted)}
	script, err = callHistoryScript(ctx, c, request)
	if ifUnimplemented(err, nil) != nil || script != nil {
		return script, err
	}
	jobs, payload, err := c.Job(ctx, ref, false) // an older controller has only those of unfinished jobs
	unfinished := func(job *core.Job) bool {
		return !job.State.Terminal() && (job.ID == ref.ID || job.WholeID() == ref.ID)
	}
	if script = new(wire.JobScript); payload != nil && slices.ContainsFunc(jobs, unfinished) {
		script.Script = payload.Script
		for _, variable := range payload.Environment {
			script.Environment = append(append(script.Environment, variable...), '\n')
		}
	}
	return script, err
}

// PlanImport returns which of the jobs the history lacks, and which periods were imported. It requires the admin role.
func (c *Client) PlanImport(ctx context.Context, keys []*wire.JobKey) (plan *wire.PlanImportResponse, err error) {
	response, err := callHistoryPlanImport(ctx, c, &wire.PlanImportRequest{Keys: keys})
	return response, needsImports(err)
}

// ImportHistory stores finished jobs of another batch system, and returns how many were new or had changed. It requires
// the admin role.
func (c *Client) ImportHistory(ctx context.Context, batch *wire.ImportBatch) (stored int, err error) {
	response, err := callHistoryImport(ctx, c, batch)
	return int(response.GetStored()), needsImports(err)
}

func needsImports(err error) error {
	return ifUnimplemented(err, core.Errorf(core.Conflict, "importing job history is not supported by this controller: upgrade it"))
}
