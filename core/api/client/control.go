package client

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Cancel cancels jobs. The selection's Owner is ignored, because the controller decides which jobs the caller may
// change. Failures for single jobs are in the result's Errors. Both apply to every method that takes a selection.
func (c *Client) Cancel(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	filter, err := wire.FromJobFilter(&jobs.Filter)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.CancelRequest{Refs: wire.FromJobRefs(jobs.Refs), Filter: filter}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		response, err := e.Jobs().Cancel(ctx, connect.NewRequest(request))
		if err != nil {
			return nil, err
		}
		return &wire.ControlResponse{Outcomes: response.Msg.GetOutcomes(), Changed: response.Msg.GetChanged()}, nil
	})
}

// Hold keeps pending jobs from starting. With releasable, their owners may release them even if the caller is an
// operator.
func (c *Client) Hold(ctx context.Context, jobs core.JobSelection, releasable bool) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.HoldRequest{Jobs: selection, Releasable: releasable}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Hold(ctx, connect.NewRequest(request)))
	})
}

// Release lets held jobs start.
func (c *Client) Release(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.ReleaseRequest{Jobs: selection}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Release(ctx, connect.NewRequest(request)))
	})
}

// Requeue ends running jobs and queues them again, optionally held.
func (c *Client) Requeue(ctx context.Context, jobs core.JobSelection, hold bool) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.RequeueRequest{Jobs: selection, Hold: hold}
	return control(ctx, c, false, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Requeue(ctx, connect.NewRequest(request)))
	})
}

// SuspendJobs pauses the processes of running jobs.
func (c *Client) SuspendJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.SuspendJobsRequest{Jobs: selection}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Suspend(ctx, connect.NewRequest(request)))
	})
}

// ResumeJobs continues suspended jobs.
func (c *Client) ResumeJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.ResumeJobsRequest{Jobs: selection}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Resume(ctx, connect.NewRequest(request)))
	})
}

// Signal sends a signal to the processes of running jobs.
func (c *Client) Signal(ctx context.Context, jobs core.JobSelection, signal int32, scope wire.SignalScope) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.SignalJobsRequest{Jobs: selection, Signal: signal, Scope: scope}
	return control(ctx, c, false, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Signal(ctx, connect.NewRequest(request)))
	})
}

// Update changes the options of jobs.
func (c *Client) Update(ctx context.Context, jobs core.JobSelection, changes core.JobChanges) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.UpdateRequest{Jobs: selection}
	if request.Changes, err = wire.FromJobChanges(&changes); err != nil {
		return core.Controlled{}, err
	}
	return control(ctx, c, true, func(ctx context.Context, e *endpoint) (*wire.ControlResponse, error) {
		return message(e.Jobs().Update(ctx, connect.NewRequest(request)))
	})
}

// control sends a request about a selection of jobs and decodes the outcome for each.
func control(ctx context.Context, c *Client, repeatable bool, send func(context.Context, *endpoint) (*wire.ControlResponse, error)) (core.Controlled, error) {
	var controlled core.Controlled
	err := write(ctx, c, repeatable, func(ctx context.Context, e *endpoint) error {
		response, err := send(ctx, e)
		if err != nil {
			return err
		}
		controlled = core.Controlled{Changed: response.GetChanged(), Notes: response.GetNotes()}
		for _, outcome := range response.GetOutcomes() {
			controlled.Errors = append(controlled.Errors, wire.ToOutcome(outcome))
		}
		return nil
	})
	return controlled, err
}
