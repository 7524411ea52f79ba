package client

import (
	"context"
	"errors"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Cancel asks for jobs to be ended. Who may touch which jobs the controller decides: the
// selection's Owner is not sent.
func (c *Client) Cancel(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	filter, err := wire.FromJobFilter(&jobs.Filter)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.CancelRequest{Refs: wire.FromJobRefs(jobs.Refs), Filter: filter}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		response, err := s.Jobs.Cancel(ctx, connect.NewRequest(request))
		if err != nil {
			return nil, err
		}
		return &wire.ControlResponse{Outcomes: response.Msg.GetOutcomes(), Changed: response.Msg.GetChanged()}, nil
	})
}

// Hold keeps pending jobs from starting; releasable says that their owners may release
// them even if an operator asks.
func (c *Client) Hold(ctx context.Context, jobs core.JobSelection, releasable bool) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.HoldRequest{Jobs: selection, Releasable: releasable}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Hold(ctx, connect.NewRequest(request)))
	})
}

// Release lets held jobs start.
func (c *Client) Release(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.ReleaseRequest{Jobs: selection}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Release(ctx, connect.NewRequest(request)))
	})
}

// Requeue ends running jobs and queues them again, held if that is asked for. It is not
// repeated when it may be done already: that would end the next attempt too.
func (c *Client) Requeue(ctx context.Context, jobs core.JobSelection, hold bool) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.RequeueRequest{Jobs: selection, Hold: hold}
	return c.control(ctx, false, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Requeue(ctx, connect.NewRequest(request)))
	})
}

// SuspendJobs stops the processes of running jobs.
func (c *Client) SuspendJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.SuspendJobsRequest{Jobs: selection}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Suspend(ctx, connect.NewRequest(request)))
	})
}

// ResumeJobs lets suspended jobs run on.
func (c *Client) ResumeJobs(ctx context.Context, jobs core.JobSelection) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.ResumeJobsRequest{Jobs: selection}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Resume(ctx, connect.NewRequest(request)))
	})
}

// Signal sends a signal to the processes of running jobs. It is not repeated when it may have been
// sent already.
func (c *Client) Signal(ctx context.Context, jobs core.JobSelection, signal int32, scope wire.SignalScope) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.SignalJobsRequest{Jobs: selection, Signal: signal, Scope: scope}
	return c.control(ctx, false, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Signal(ctx, connect.NewRequest(request)))
	})
}

// Update changes what jobs ask for.
func (c *Client) Update(ctx context.Context, jobs core.JobSelection, changes core.JobChanges) (core.Controlled, error) {
	selection, err := wire.FromJobSelection(&jobs)
	if err != nil {
		return core.Controlled{}, err
	}
	request := &wire.UpdateRequest{Jobs: selection}
	if request.Changes, err = wire.FromJobChanges(&changes); err != nil {
		return core.Controlled{}, err
	}
	return c.control(ctx, true, func(ctx context.Context, s *stubs) (*wire.ControlResponse, error) {
		return message(s.Jobs.Update(ctx, connect.NewRequest(request)))
	})
}

// control makes a call about a selection of jobs.
func (c *Client) control(ctx context.Context, repeatable bool, ask func(context.Context, *stubs) (*wire.ControlResponse, error)) (core.Controlled, error) {
	var controlled core.Controlled
	err := c.call(ctx, repeatable, func(ctx context.Context, s *stubs) error {
		answer, err := ask(ctx, s)
		if err != nil {
			return err
		}
		controlled = core.Controlled{Changed: answer.GetChanged(), Notes: answer.GetNotes()}
		for _, outcome := range answer.GetOutcomes() {
			var refused error
			if outcome.GetError() != "" {
				refused = errors.New(outcome.GetError())
			}
			controlled.Errors = append(controlled.Errors, refused)
		}
		return nil
	})
	return controlled, err
}
