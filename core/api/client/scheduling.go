package client

import (
	"cmp"
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Explain returns why a job waits: of an array, its first record that does.
func (c *Client) Explain(ctx context.Context, ref core.JobRef) (core.Explanation, error) {
	var explanation core.Explanation
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Jobs.Explain(ctx, connect.NewRequest(&wire.ExplainRequest{Ref: wire.FromJobRef(ref)})))
		if err == nil {
			explanation, err = wire.ToExplanation(answer)
		}
		return err
	})
	return explanation, err
}

// TestSubmission returns when a job could start, and what admission rules tell who submits it. It queues nothing.
func (c *Client) TestSubmission(ctx context.Context, job *core.Submission) (forecast core.Explanation, notes []string, err error) {
	request := &wire.SubmitRequest{TestOnly: true, Jobs: []*wire.Submission{wire.FromSubmission(job)}}
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Jobs.Submit(ctx, connect.NewRequest(request)))
		if err == nil {
			notes = answer.GetNotes()
			forecast, err = wire.ToExplanation(answer.GetForecast())
		}
		return err
	})
	return forecast, notes, err
}

// Expected returns when and where the leader expects pending jobs to start: the first few.
func (c *Client) Expected(ctx context.Context) ([]core.ExpectedStart, error) {
	var starts []core.ExpectedStart
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Jobs.Expected(ctx, connect.NewRequest(&wire.ExpectedRequest{})))
		if err != nil {
			return err
		}
		starts = starts[:0]
		for _, m := range answer.GetStarts() {
			start, err := wire.ToExpectedStart(m)
			if err != nil {
				return err
			}
			starts = append(starts, start)
		}
		return nil
	})
	return starts, err
}

// JobPriority is a job that waits, and what its priority is made of.
type JobPriority struct {
	Job     *core.Job
	Factors cluster.Factors
}

// PriorityFilter narrows what Priorities returns; what is empty narrows nothing.
type PriorityFilter struct {
	IDs        []core.JobID
	Users      []string
	Partitions []string
	Stale      bool
}

// Priorities returns what the priorities of jobs that wait are made of, the first of the queue
// first, and the most that each factor adds.
func (c *Client) Priorities(ctx context.Context, filter PriorityFilter) (jobs []JobPriority, weights cluster.Factors, err error) {
	request := &wire.PrioritiesRequest{Users: filter.Users, Partitions: filter.Partitions, Stale: filter.Stale}
	for _, id := range filter.IDs {
		request.Ids = append(request.Ids, uint64(id))
	}
	err = c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Jobs.Priorities(ctx, connect.NewRequest(request)))
		if err != nil {
			return err
		}
		jobs, weights = nil, toFactors(answer.GetWeights())
		for _, m := range answer.GetJobs() {
			job, err := wire.ToJob(m.GetJob())
			if err != nil {
				return unreadable(err)
			}
			jobs = append(jobs, JobPriority{job, toFactors(m.GetFactors())})
		}
		return nil
	})
	return jobs, weights, err
}

// Shares returns how accounts and users stand in fair share, each account before what is in it.
func (c *Client) Shares(ctx context.Context, stale bool) ([]cluster.FairShare, error) {
	var shares []cluster.FairShare
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		answer, err := message(s.Spec.Shares(ctx, connect.NewRequest(&wire.SharesRequest{Stale: stale})))
		if err != nil {
			return err
		}
		shares = nil
		for _, m := range answer.GetShares() {
			shares = append(shares, cluster.FairShare{
				Payer: cluster.Payer{Account: m.GetAccount(), User: m.GetUser()}, Depth: m.GetDepth(), Shares: m.GetShares(), Part: m.GetPart(),
				Cost: m.GetCost(), PartUsed: m.GetPartUsed(), Factor: m.GetFactor(),
			})
		}
		return nil
	})
	return shares, err
}

// RecordCycles gives each the calls of the leader's policies as they end, through changes of
// leader, until ctx is done, which is no error. began is called when a leader begins to tell: what is
// called from then on is recorded. An error of either ends the recording and is returned.
func (c *Client) RecordCycles(ctx context.Context, began func() error, each func(*wire.RecordedCycle) error) error {
	var refused error // by one of them: nothing to try again
	for {
		told := false
		err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
			stream, err := s.Cycles.Record(ctx, connect.NewRequest(&wire.RecordCyclesRequest{}))
			if err != nil {
				return err
			}
			defer stream.Close()
			for stream.Receive() {
				if cycle := stream.Msg().GetCycle(); cycle != nil {
					refused = each(cycle)
				} else {
					refused = began()
				}
				if told = true; refused != nil {
					return nil
				}
			}
			return stream.Err()
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case refused != nil || !told:
			return cmp.Or(refused, err)
		case !retry.Sleep(ctx, maxPause): // until there is another leader
			return nil
		}
	}
}

// ShadowReport compares the policy that is tried with the one that decides, as the leader has seen them. The report
// names no policy where none is tried.
func (c *Client) ShadowReport(ctx context.Context) (core.ShadowReport, error) {
	var report core.ShadowReport
	err := c.call(ctx, true, func(ctx context.Context, s *stubs) error {
		response, err := s.Plugins.ReportShadow(ctx, connect.NewRequest(&wire.ReportShadowRequest{}))
		if err != nil {
			return err
		}
		if report, err = rpc.ToShadowReport(response.Msg); err != nil {
			return unreadable(err)
		}
		return nil
	})
	return report, err
}
