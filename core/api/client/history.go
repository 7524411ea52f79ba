package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// HistoryFilter selects jobs from the history. The zero value selects the newest 1,000.
type HistoryFilter struct {
	IDs    []core.JobID
	Users  []string
	States []core.JobState
	Since  time.Time // ended, or still running, at or after
	Until  time.Time // started before
	Limit  int
	Stale  bool

	Accounts   []string
	Partitions []string
	Names      []string
	QOS        []string
	Nodes      []string // jobs that ran on any of these nodes

	Attempts bool // include earlier attempts of requeued jobs
	Archive  bool // read the PostgreSQL archive

	SubmittedBefore time.Time
	Complete        bool // Limit applies only to the jobs in the state
}

// History returns finished and unfinished jobs, newest first, and whether the limit truncated the list.
func (c *Client) History(ctx context.Context, f HistoryFilter) (jobs []*core.Job, truncated bool, err error) {
	request := &wire.HistoryRequest{
		External: true,
		Ids:      rpc.FromJobIDs(f.IDs), Users: f.Users, States: convertAll(f.States, wire.FromState), Stale: f.Stale,
		Since: wire.FromTime(f.Since), Until: wire.FromTime(f.Until), Limit: uint32(max(f.Limit, 0)),
		Accounts: f.Accounts, Partitions: f.Partitions, Names: f.Names, Qos: f.QOS, Nodes: f.Nodes,
		Attempts: f.Attempts, Archive: f.Archive, SubmittedBefore: wire.FromTime(f.SubmittedBefore), Paged: f.Complete,
	}
	for more := true; more; more = request.From != nil {
		page, err := callJobHistory(ctx, c, request)
		if err != nil {
			return nil, false, err
		}
		found, err := toJobs(page.GetJobs())
		if err != nil || request.From == nil && page.GetNext() == nil {
			return found, page.GetTruncated(), err
		}
		jobs, truncated = append(jobs, found...), truncated || page.GetTruncated()
		request.From = page.GetNext()
	}
	return joinPages(jobs), truncated, nil
}

// joinPages sorts the jobs of several pages as one, and removes repeated records.
func joinPages(jobs []*core.Job) []*core.Job {
	order := func(a, b *core.Job) int {
		return cmp.Or(b.SubmittedAt.Compare(a.SubmittedAt), cmp.Compare(b.ID, a.ID), b.StartedAt.Compare(a.StartedAt),
			cmp.Compare(b.Attempt, a.Attempt))
	}
	slices.SortStableFunc(jobs, order)
	return slices.CompactFunc(jobs, func(a, b *core.Job) bool { return order(a, b) == 0 })
}

// Report returns the resource usage of jobs over a period.
func (c *Client) Report(ctx context.Context, request *wire.ReportRequest) (*wire.ReportResponse, error) {
	return callJobReport(ctx, c, request)
}

// Ended returns up to limit finished jobs after a cursor, in the order in which they ended, and the cursor of the
// last one. It reads the connected controller's own history. Controllers use it to fill gaps in theirs.
func (c *Client) Ended(ctx context.Context, after core.HistoryCursor, limit int) (jobs []*core.Job, last core.HistoryCursor, err error) {
	response, err := callJobEnded(ctx, c, &wire.EndedRequest{After: after, Limit: uint32(max(limit, 0))})
	if err != nil {
		return nil, nil, err
	}
	jobs, err = toJobs(response.GetJobs())
	return jobs, response.GetLast(), err
}
