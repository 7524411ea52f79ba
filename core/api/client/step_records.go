package client

import (
	"context"
	"slices"

	"connectrpc.com/connect"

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
	Strict           bool        // the specification sets slurm.strict
}

// Steps returns the steps of jobs. A controller that is too old to have steps gives an empty list.
func (c *Client) Steps(ctx context.Context, f StepFilter) (list StepList, err error) {
	for jobs := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(f.Jobs))), stepJobsPerRequest) {
		request := &wire.ListStepsRequest{
			Jobs: rpc.FromJobIDs(jobs), Running: f.Running, Batch: f.Batch, Archive: f.Archive, Stale: f.Stale,
		}
		for more := true; more; more = request.From != nil {
			var page *wire.ListStepsResponse
			err := call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
				page, err = message(e.Steps().List(ctx, connect.NewRequest(request)))
				return unlessUnimplemented(err)
			})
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

// Assignments returns the CPUs and devices that running jobs have on their nodes. It omits the nodes that do not answer,
// and returns none if the controller is too old.
func (c *Client) Assignments(ctx context.Context, jobs []core.JobID) (all []*wire.NodeAssignment, err error) {
	for some := range slices.Chunk(jobs, stepJobsPerRequest) {
		request := &wire.ListStepsRequest{Jobs: rpc.FromJobIDs(some), Running: true, Assignments: true}
		err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
			page, err := message(e.Steps().List(ctx, connect.NewRequest(request)))
			all = append(all, page.GetAssignments()...)
			return unlessUnimplemented(err)
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// UsageSeries returns what the latest attempt of a job has used over time on each of its first 32 nodes, and those of
// them that did not answer. It returns nothing for a job without samples, or if the controller is too old.
func (c *Client) UsageSeries(ctx context.Context, job core.JobID) (series []*wire.UsageSeries, unreachable []string, err error) {
	request := &wire.ListStepsRequest{Jobs: []uint64{uint64(job)}, Running: true, UsageSeries: true}
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		page, err := message(e.Steps().List(ctx, connect.NewRequest(request)))
		series, unreachable = page.GetUsageSeries(), page.GetUnreachableNodes()
		return unlessUnimplemented(err)
	})
	return series, unreachable, err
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
	return control(ctx, c, false, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		response, err := message(e.Steps().Signal(ctx, connect.NewRequest(request)))
		if connect.CodeOf(err) == connect.CodeUnimplemented && !rpc.IsKeyUnsupported(ctx, err) {
			return nil, core.Errorf(core.Conflict, "job steps are not supported by this controller: upgrade it")
		}
		return response, err
	})
}

// EndedSteps is Ended for steps, which have cursors of their own.
func (c *Client) EndedSteps(
	ctx context.Context, after core.HistoryCursor, limit int,
) (batches []core.StepBatch, last core.HistoryCursor, err error) {
	request := &wire.EndedRequest{After: after, Limit: uint32(max(limit, 0))}
	var response *wire.EndedStepsResponse
	err = call(ctx, c, func(ctx context.Context, e *endpoint) (err error) {
		response, err = message(e.Steps().Ended(ctx, connect.NewRequest(request)))
		return unlessUnimplemented(err)
	})
	for _, m := range response.GetBatches() {
		batch, err := wire.ToStepBatch(m)
		if err != nil {
			return nil, nil, err
		}
		batches = append(batches, batch)
	}
	return batches, response.GetLast(), err
}

func unlessUnimplemented(err error) error {
	if connect.CodeOf(err) == connect.CodeUnimplemented {
		return nil
	}
	return err
}
