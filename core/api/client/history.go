package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// HistoryFilter narrows job history. The zero value asks for the newest 1,000.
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
	Nodes      []string // that had a part of them

	Attempts bool // also those whose jobs were queued again
	Archive  bool // from the database that keeps them
}

// History returns jobs, newest first, live ones included, and whether the limit cut
// some off.
func (c *Client) History(ctx context.Context, f HistoryFilter) (jobs []*core.Job, truncated bool, err error) {
	request := &wire.HistoryRequest{
		Ids: rpc.FromJobIDs(f.IDs), Users: f.Users, States: states(f.States), Stale: f.Stale,
		Since: timestamp(f.Since), Until: timestamp(f.Until), Limit: uint32(max(f.Limit, 0)),
		Accounts: f.Accounts, Partitions: f.Partitions, Names: f.Names, Qos: f.QOS, Nodes: f.Nodes,
		Attempts: f.Attempts, Archive: f.Archive,
	}
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Jobs.History(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		truncated = response.Msg.GetTruncated()
		jobs, err = toJobs(response.Msg.GetJobs())
		return err
	})
	return jobs, truncated, err
}

// Report sums up what jobs took in a span of time; see core/wire/api.proto.
func (c *Client) Report(ctx context.Context, request *wire.ReportRequest) (*wire.ReportResponse, error) {
	var report *wire.ReportResponse
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Jobs.Report(ctx, connect.NewRequest(request))
		if err == nil {
			report = response.Msg
		}
		return err
	})
	return report, err
}

// Ended returns the history of the controller that is asked, behind a mark in the order in which
// jobs ended; see history.Other.
func (c *Client) Ended(ctx context.Context, after core.HistoryCursor, limit int) (jobs []*core.Job, last core.HistoryCursor, err error) {
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Jobs.Ended(ctx, connect.NewRequest(&wire.EndedRequest{After: after, Limit: uint32(max(limit, 0))}))
		if err != nil {
			return err
		}
		last = response.Msg.GetLast()
		jobs, err = toJobs(response.Msg.GetJobs())
		return err
	})
	return jobs, last, err
}
