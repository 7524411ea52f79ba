package client

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Script returns a job's script and environment. Those of a finished job are empty unless the specification stores
// them. submitted selects among jobs with the same ID; if it is zero, the newest is taken.
func (c *Client) Script(ctx context.Context, ref core.JobRef, submitted time.Time) (script *wire.JobScript, err error) {
	request := &wire.ScriptRequest{Ref: wire.FromJobRef(ref), SubmittedAt: timestamp(submitted)}
	err = call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
		script, err = message(e.History().Script(ctx, connect.NewRequest(request)))
		return unlessUnimplemented(err)
	})
	if err != nil || script != nil {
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
	err = call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
		plan, err = message(e.History().PlanImport(ctx, connect.NewRequest(&wire.PlanImportRequest{Keys: keys})))
		return needsImports(err)
	})
	return plan, err
}

// ImportHistory stores finished jobs of another batch system, and returns how many were new or had changed. It requires
// the admin role.
func (c *Client) ImportHistory(ctx context.Context, batch *wire.ImportBatch) (stored int, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		answer, err := message(e.History().Import(ctx, connect.NewRequest(batch)))
		stored = int(answer.GetStored())
		return needsImports(err)
	})
	return stored, err
}

func needsImports(err error) error {
	if connect.CodeOf(err) == connect.CodeUnimplemented {
		return core.Errorf(core.Conflict, "importing job history is not supported by this controller: upgrade it")
	}
	return err
}
