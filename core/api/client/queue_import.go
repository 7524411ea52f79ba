package client

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// ExternalJobs returns what the cluster knows of another batch system's jobs, and the IDs that it has left to that system.
func (c *Client) ExternalJobs(ctx context.Context) (jobs []core.ExternalJob, skipped []core.IDRange, err error) {
	for from := uint64(1); from != 0; {
		page, err := callQueueImportList(ctx, c, &wire.ListExternalJobsRequest{From: from})
		if err != nil {
			return nil, nil, err
		}
		for _, m := range page.GetJobs() {
			job, err := wire.ToExternalJob(m)
			if err != nil {
				return nil, nil, err
			}
			jobs = append(jobs, job)
		}
		from, skipped = page.GetNext(), wire.ToIDRanges(page.GetSkipped())
	}
	return jobs, skipped, nil
}

// ImportLease returns how long the last report of those jobs holds, or nil if the cluster's feature level has no leases.
func (c *Client) ImportLease(ctx context.Context) (*core.ImportLease, error) {
	page, err := callQueueImportList(ctx, c, &wire.ListExternalJobsRequest{From: core.MaxNextJob})
	if !page.GetLeases() {
		return nil, err
	}
	lease, err := wire.ToImportLease(page.GetLease())
	return &lease, err
}

// LockImport gives holder the lease on importing jobs for two minutes, if it is free or held by holder or by replaces.
// An empty holder frees it. The result is the holder afterwards.
func (c *Client) LockImport(ctx context.Context, holder, replaces string) (current string, err error) {
	response, err := callQueueImportLock(ctx, c, &wire.LockImportRequest{Holder: holder, Replaces: replaces})
	return response.GetHolder(), err
}

// MoveJobs exchanges jobs with another batch system, or with testOnly changes nothing. It returns the refusal, or nil,
// of each adoption and then of each return. It requires the admin role.
func (c *Client) MoveJobs(ctx context.Context, command core.MoveJobs, testOnly bool) (refusals []error, err error) {
	var parts []core.Submission
	for _, adoption := range command.Adopt {
		parts = append(parts, adoption.Parts...)
	}
	request := &wire.MoveJobsRequest{Jobs: wire.FromMoveJobs(command), Options: givenOptions(parts...)}
	move := callQueueImportMove
	if testOnly {
		move = callQueueImportTest
	}
	response, err := move(ctx, c, request)
	if err != nil {
		return nil, err
	}
	refusals = make([]error, len(command.Adopt)+len(command.Return))
	for i, outcome := range response.GetOutcomes()[:min(len(refusals), len(response.GetOutcomes()))] {
		refusals[i] = wire.ToOutcome(outcome)
	}
	return refusals, nil
}
