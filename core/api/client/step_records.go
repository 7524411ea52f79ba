package client

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// stepJobsPerRequest is the controller's limit.
const stepJobsPerRequest = 10_000

// StepFilter selects job steps.
type StepFilter struct {
	Jobs    []core.JobID // an array's ID does not include its elements
	Running bool         // omit finished steps
	Batch   bool         // also measure running batch scripts, and return them as core.BatchStep
	Archive bool         // read finished steps from the PostgreSQL archive
	Stale   bool         // let any controller answer, without running steps
}

// StepList is the result of Steps.
type StepList struct {
	Steps            []core.Step // of all attempts, sorted by key
	UnreachableNodes []string    // did not answer, so running steps of their jobs are missing
	Strict           bool        // always true from feature level 10
}

// Steps returns the steps of jobs.
func (c *Client) Steps(ctx context.Context, f StepFilter) (list StepList, err error) {
	for jobs := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(f.Jobs))), stepJobsPerRequest) {
		request := &wire.ListStepsRequest{
			Jobs: rpc.FromJobIDs(jobs), Running: f.Running, Batch: f.Batch, Archive: f.Archive, Stale: f.Stale,
		}
		for more := true; more; more = request.From != nil {
			page, err := callStepList(ctx, c, request)
			if err != nil {
				return StepList{}, err
			}
			steps, err := wire.ToSteps(page.GetSteps())
			if err != nil {
				return StepList{}, err
			}
			list.Steps, list.Strict = append(list.Steps, steps...), page.GetStrict()
			list.UnreachableNodes = append(list.UnreachableNodes, page.GetUnreachableNodes()...)
			request.From = page.GetNext()
		}
	}
	slices.Sort(list.UnreachableNodes)
	list.UnreachableNodes = slices.Compact(list.UnreachableNodes)
	return list, nil
}

// Assignments returns the CPUs and devices that running jobs have on their nodes. It omits the nodes that do not answer.
func (c *Client) Assignments(ctx context.Context, jobs []core.JobID) (all []*wire.NodeAssignment, err error) {
	for some := range slices.Chunk(jobs, stepJobsPerRequest) {
		request := &wire.ListStepsRequest{Jobs: rpc.FromJobIDs(some), Running: true, Assignments: true}
		page, err := callStepList(ctx, c, request)
		if err != nil {
			return nil, err
		}
		all = append(all, page.GetAssignments()...)
	}
	return all, nil
}

// UsageSeries returns what the latest attempt of a job has used over time on each of its first 32 nodes, and those of
// them that did not answer. It returns nothing for a job without samples.
func (c *Client) UsageSeries(ctx context.Context, job core.JobID) (series []*wire.UsageSeries, unreachable []string, err error) {
	request := &wire.ListStepsRequest{Jobs: []uint64{uint64(job)}, Running: true, UsageSeries: true}
	response, err := callStepList(ctx, c, request)
	return response.GetUsageSeries(), response.GetUnreachableNodes(), err
}

// SignalStep sends a signal to one step of each job that jobs.Refs names. Signal 0 cancels the step.
func (c *Client) SignalStep(
	ctx context.Context, jobs core.JobSelection, step core.StepID, signal int32,
) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.SignalStepRequest{Jobs: selection, Step: uint32(step), Signal: signal}
	response, err := callStepSignal(ctx, c, request)
	return toControlled(response, err)
}

// EndedSteps is Ended for steps, which have cursors of their own.
func (c *Client) EndedSteps(
	ctx context.Context, after core.HistoryCursor, limit int,
) (batches []core.StepBatch, last core.HistoryCursor, err error) {
	request := &wire.EndedRequest{After: after, Limit: uint32(max(limit, 0))}
	response, err := callStepEnded(ctx, c, request)
	if err != nil {
		return nil, nil, err
	}
	batches, err = appendParsed(nil, response.GetBatches(), wire.ToStepBatch)
	if err != nil {
		return nil, nil, err
	}
	return batches, response.GetLast(), nil
}
