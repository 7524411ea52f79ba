package client

import (
	"context"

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
	response, err := callJobCancel(ctx, c, request)
	return toControlled(&wire.ControlResponse{Outcomes: response.GetOutcomes(), Changed: response.GetChanged()}, err)
}

// Hold keeps pending jobs from starting. With releasable, their owners may release them even if the caller is an
// operator.
func (c *Client) Hold(ctx context.Context, jobs core.JobSelection, releasable bool) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobHold(ctx, c, &wire.HoldRequest{Jobs: selection, Releasable: releasable})
	})
}

// Release lets held jobs start.
func (c *Client) Release(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobRelease(ctx, c, &wire.ReleaseRequest{Jobs: selection})
	})
}

// Requeue ends running jobs and queues them again, optionally held.
func (c *Client) Requeue(ctx context.Context, jobs core.JobSelection, hold bool) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobRequeue(ctx, c, &wire.RequeueRequest{Jobs: selection, Hold: hold})
	})
}

// SuspendJobs pauses the processes of running jobs.
func (c *Client) SuspendJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobSuspend(ctx, c, &wire.SuspendJobsRequest{Jobs: selection})
	})
}

// ResumeJobs continues suspended jobs.
func (c *Client) ResumeJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobResume(ctx, c, &wire.ResumeJobsRequest{Jobs: selection})
	})
}

// Signal sends a signal to the processes of running jobs.
func (c *Client) Signal(ctx context.Context, jobs core.JobSelection, signal int32, scope wire.SignalScope) (core.Controlled, error) {
	return control(jobs, func(selection *wire.JobSelection) (*wire.ControlResponse, error) {
		return callJobSignal(ctx, c, &wire.SignalJobsRequest{Jobs: selection, Signal: signal, Scope: scope})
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
	return toControlled(callJobUpdate(ctx, c, request))
}

// control makes a call about a selection of jobs.
func control(jobs core.JobSelection, call func(*wire.JobSelection) (*wire.ControlResponse, error)) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	return toControlled(call(selection))
}

// toControlled decodes the outcome for each job of a selection.
func toControlled(response *wire.ControlResponse, err error) (core.Controlled, error) {
	errs := convertAll(response.GetOutcomes(), wire.ToOutcome)
	return core.Controlled{Changed: response.GetChanged(), Notes: response.GetNotes(), Errors: errs}, err
}
