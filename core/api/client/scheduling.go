package client

import (
	"cmp"
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

// Explain returns the reason why a job is pending. For an array it explains the first pending record.
func (c *Client) Explain(ctx context.Context, ref core.JobRef) (core.Explanation, error) {
	return c.explain(ctx, &wire.ExplainRequest{Ref: wire.FromJobRef(ref)})
}

// Diagnose is Explain for a job in any state. For one that is not pending, only Job and Diagnosis are set. Of an array
// without pending elements, it takes the one that failed first.
func (c *Client) Diagnose(ctx context.Context, ref core.JobRef) (core.Explanation, error) {
	return c.explain(ctx, &wire.ExplainRequest{Ref: wire.FromJobRef(ref), Diagnose: true})
}

func (c *Client) explain(ctx context.Context, request *wire.ExplainRequest) (core.Explanation, error) {
	response, err := callJobExplain(ctx, c, request)
	if err != nil {
		return core.Explanation{}, err
	}
	return wire.ToExplanation(response)
}

// TestSubmission returns when a job could start, and the messages of admission plugins. It queues nothing.
func (c *Client) TestSubmission(ctx context.Context, job *core.Submission) (forecast core.Explanation, notes []string, err error) {
	request := &wire.SubmitRequest{TestOnly: true, Options: givenOptions(*job), Jobs: []*wire.Submission{wire.FromSubmission(job)}}
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.JobService().Submit(ctx, connect.NewRequest(request)))
		if err == nil {
			notes = response.GetNotes()
			forecast, err = wire.ToExplanation(response.GetForecast())
		}
		return err
	})
	return forecast, notes, err
}

// Expected returns the expected start times and nodes of the first few pending jobs.
func (c *Client) Expected(ctx context.Context) ([]core.ExpectedStart, error) {
	response, err := callJobExpected(ctx, c, &wire.ExpectedRequest{})
	if err != nil {
		return nil, err
	}
	return appendParsed(nil, response.GetStarts(), wire.ToExpectedStart)
}

// JobPriority is a pending job with its priority factors.
type JobPriority struct {
	Job     *core.Job
	Factors cluster.Factors
}

// PriorityFilter selects jobs for [Client.Priorities]. An empty field matches all jobs.
type PriorityFilter struct {
	IDs        []core.JobID
	Users      []string
	Partitions []string
	Stale      bool
}

// Priorities returns the priority factors of pending jobs in queue order, and the weight of each factor.
func (c *Client) Priorities(ctx context.Context, filter PriorityFilter) (jobs []JobPriority, weights cluster.Factors, err error) {
	report, err := c.PriorityReport(ctx, filter)
	return report.Jobs, report.Weights, err
}

// PriorityReport is the result of [Client.Priorities], with the way in which sprio shows it.
type PriorityReport struct {
	Jobs    []JobPriority
	Weights cluster.Factors

	// AsInSlurm says to omit the base priority and ineligible jobs. It is always true from feature level 10.
	AsInSlurm bool

	Reordered    bool   // a rule or a policy gives other priorities than the factors do
	UnknownOrder string // as in JobList
}

// PriorityReport returns the priority factors of pending jobs.
func (c *Client) PriorityReport(ctx context.Context, filter PriorityFilter) (report PriorityReport, err error) {
	request := &wire.PrioritiesRequest{Users: filter.Users, Partitions: filter.Partitions, Stale: filter.Stale}
	for _, id := range filter.IDs {
		request.Ids = append(request.Ids, uint64(id))
	}
	response, err := callJobPriorities(ctx, c, request)
	if err != nil {
		return report, err
	}
	jobs, err := appendParsed(nil, response.GetJobs(), func(m *wire.JobPriority) (JobPriority, error) {
		job, err := wire.ToJob(m.GetJob())
		return JobPriority{job, toFactors(m.GetFactors())}, err
	})
	return PriorityReport{
		Jobs: jobs, Weights: toFactors(response.GetWeights()), AsInSlurm: response.GetAsInSlurm(),
		Reordered: response.GetReordered(), UnknownOrder: response.GetUnknownOrder(),
	}, err
}

// Shares returns the fair-share tree, each account before its sub-accounts and users.
func (c *Client) Shares(ctx context.Context, stale bool) ([]cluster.FairShare, error) {
	response, err := callSpecShares(ctx, c, &wire.SharesRequest{Stale: stale})
	var shares []cluster.FairShare
	for _, m := range response.GetShares() {
		shares = append(shares, cluster.FairShare{
			Payer: cluster.Payer{Account: m.GetAccount(), User: m.GetUser()}, Depth: m.GetDepth(),
			Shares: m.GetShares(), Part: m.GetPart(),
			Cost: m.GetCost(), PartUsed: m.GetPartUsed(), Factor: m.GetFactor(), Imported: m.GetImported(), Waived: m.GetWaived(),
		})
	}
	return shares, err
}

// RecordCycles passes every completed policy call on the leader to each, across leader changes, and returns nil when
// ctx is done. It calls started whenever a leader begins to record. An error from either function ends the call and
// is returned.
func (c *Client) RecordCycles(ctx context.Context, started func() error, each func(*wire.RecordedCycle) error) error {
	return c.record(ctx, "", started, each)
}

// RecordAutomation is RecordCycles for the calls of the automation with this name, which need not be active yet.
func (c *Client) RecordAutomation(ctx context.Context, name string, started func() error, each func(*wire.RecordedCycle) error) error {
	if name == "" {
		return core.Errorf(core.Invalid, "the name of an automation is required")
	}
	return c.record(ctx, name, started, each)
}

func (c *Client) record(ctx context.Context, automation string, started func() error, each func(*wire.RecordedCycle) error) error {
	var callbackErr error // never retried
	for {
		received := false
		err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
			var data []byte // of the next cycle
			return receive(ctx, e.CycleService().Record, &wire.RecordCyclesRequest{Automation: automation}, func(m *wire.RecordCyclesResponse) bool {
				if part := m.GetData(); len(part) > 0 {
					data = append(data, part...)
				} else if cycle := m.GetCycle(); cycle != nil {
					if callbackErr, data = attachData(cycle, data), nil; callbackErr == nil {
						callbackErr = each(cycle)
					}
				} else {
					callbackErr = started()
				}
				if received = true; callbackErr != nil {
					return false
				}
				return true
			})
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case callbackErr != nil || !received:
			return cmp.Or(callbackErr, err)
		case !retry.Sleep(ctx, maxRetryDelay): // until there is another leader
			return nil
		}
	}
}

// ShadowReport compares the shadow policy with the active policy. The report's Policy is empty if there is no shadow
// policy.
func (c *Client) ShadowReport(ctx context.Context) (core.ShadowReport, error) {
	response, err := callPluginReportShadow(ctx, c, &wire.ReportShadowRequest{})
	if err != nil {
		return core.ShadowReport{}, err
	}
	report, err := wire.ToShadowReport(response)
	if err != nil {
		err = decodeError(err)
	}
	return report, err
}
