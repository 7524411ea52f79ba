package client

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Script returns a job's script and environment. Those of a finished job are empty unless the specification stores
// them. submitted selects among jobs with the same ID; if it is zero, the newest is taken.
func (c *Client) Script(ctx context.Context, ref core.JobRef, submitted time.Time) (script *wire.JobScript, err error) {
	request := &wire.ScriptRequest{Ref: wire.FromJobRef(ref), SubmittedAt: wire.FromTime(submitted)}
	return callHistoryScript(ctx, c, request)
}

// PlanImport returns which of the jobs the history lacks, and which periods were imported. It requires the admin role.
func (c *Client) PlanImport(ctx context.Context, keys []*wire.JobKey) (plan *wire.PlanImportResponse, err error) {
	response, err := callHistoryPlanImport(ctx, c, &wire.PlanImportRequest{Keys: keys})
	return response, err
}

// ImportHistory stores finished jobs of another batch system, and returns how many were new or had changed. It requires
// the admin role.
func (c *Client) ImportHistory(ctx context.Context, batch *wire.ImportBatch) (stored int, err error) {
	response, err := callHistoryImport(ctx, c, batch)
	return int(response.GetStored()), err
}
