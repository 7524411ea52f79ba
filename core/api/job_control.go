package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// Cancel ends jobs.
func (s jobService) Cancel(ctx context.Context, request *connect.Request[wire.CancelRequest]) (*connect.Response[wire.CancelResponse], error) {
	return onLeader(ctx, s.Server, request,
		func(l *rpc.Conn) func(context.Context, *connect.Request[wire.CancelRequest]) (*connect.Response[wire.CancelResponse], error) {
			return l.Jobs.Cancel
		},
		func(ctx context.Context, id identity, q *wire.CancelRequest) (*wire.CancelResponse, error) {
			jobs, err := s.selection(id, &wire.JobSelection{Refs: q.GetRefs(), Filter: q.GetFilter()})
			if err != nil {
				return nil, err
			}
			answer, err := s.control(ctx, core.CancelJobs{JobSelection: jobs, By: id.User})
			return &wire.CancelResponse{Outcomes: answer.GetOutcomes(), Changed: answer.GetChanged()}, err
		})
}

// Hold keeps jobs from starting. An operator's hold is one that only operators undo,
// unless they want it otherwise.
func (s jobService) Hold(ctx context.Context, request *connect.Request[wire.HoldRequest]) (*connect.Response[wire.ControlResponse], error) {
	return onLeader(ctx, s.Server, request,
		func(l *rpc.Conn) func(context.Context, *connect.Request[wire.HoldRequest]) (*connect.Response[wire.ControlResponse], error) {
			return l.Jobs.Hold
		},
		func(ctx context.Context, id identity, q *wire.HoldRequest) (*wire.ControlResponse, error) {
			jobs, err := s.selection(id, q.GetJobs())
			if err != nil {
				return nil, err
			}
			hold := core.HeldByOperator
			if q.GetReleasable() || jobs.Owner != nil {
				hold = core.HeldByUser
			}
			return s.control(ctx, core.HoldJobs{JobSelection: jobs, Hold: hold, By: id.User})
		})
}

// Release undoes holds.
func (s jobService) Release(ctx context.Context, request *connect.Request[wire.ReleaseRequest]) (*connect.Response[wire.ControlResponse], error) {
	return onLeader(ctx, s.Server, request,
		func(l *rpc.Conn) func(context.Context, *connect.Request[wire.ReleaseRequest]) (*connect.Response[wire.ControlResponse], error) {
			return l.Jobs.Release
		},
		func(ctx context.Context, id identity, q *wire.ReleaseRequest) (*wire.ControlResponse, error) {
			jobs, err := s.selection(id, q.GetJobs())
			if err != nil {
				return nil, err
			}
			return s.control(ctx, core.ReleaseJobs{JobSelection: jobs, By: id.User})
		})
}

// Requeue ends running jobs and queues them again.
func (s jobService) Requeue(ctx context.Context, request *connect.Request[wire.RequeueRequest]) (*connect.Response[wire.ControlResponse], error) {
	return onLeader(ctx, s.Server, request,
		func(l *rpc.Conn) func(context.Context, *connect.Request[wire.RequeueRequest]) (*connect.Response[wire.ControlResponse], error) {
			return l.Jobs.Requeue
		},
		func(ctx context.Context, id identity, q *wire.RequeueRequest) (*wire.ControlResponse, error) {
			jobs, err := s.selection(id, q.GetJobs())
			if err != nil {
				return nil, err
			}
			hold := core.NotHeld
			switch {
			case q.GetHold() && jobs.Owner != nil:
				hold = core.HeldByUser
			case q.GetHold():
				hold = core.HeldByOperator
			}
			return s.control(ctx, core.RequeueJobs{JobSelection: jobs, Hold: hold, By: id.User, Finished: true})
		})
}

// Update changes what jobs ask for.
func (s jobService) Update(ctx context.Context, request *connect.Request[wire.UpdateRequest]) (*connect.Response[wire.ControlResponse], error) {
	return onLeader(ctx, s.Server, request,
		func(l *rpc.Conn) func(context.Context, *connect.Request[wire.UpdateRequest]) (*connect.Response[wire.ControlResponse], error) {
			return l.Jobs.Update
		},
		func(ctx context.Context, id identity, q *wire.UpdateRequest) (*wire.ControlResponse, error) {
			jobs, err := s.selection(id, q.GetJobs())
			if err != nil {
				return nil, err
			}
			changes, err := wire.ToJobChanges(q.GetChanges())
			if err != nil {
				return nil, err
			}
			return s.update(ctx, id, core.UpdateJobs{JobSelection: jobs, Changes: changes, By: id.User})
		})
}

// selection returns which jobs a request is about: for users, whatever it says, their own
// ones alone.
func (s *Server) selection(id identity, m *wire.JobSelection) (core.JobSelection, error) {
	jobs, err := wire.ToJobSelection(m)
	if err != nil {
		return core.JobSelection{}, err
	}
	jobs.Owner = nil
	if id.Role < core.RoleOperator {
		jobs.Owner = &id.UID
	}
	return jobs, nil
}

// control proposes a command about a selection of jobs.
func (s *Server) control(ctx context.Context, command core.Command) (*wire.ControlResponse, error) {
	result, err := s.config.Replica.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	return s.controlResponse(ctx, result.(core.Controlled)), nil
}

// controlResponse converts the outcome of a command about jobs, and records its denials in the audit log.
func (s *Server) controlResponse(ctx context.Context, controlled core.Controlled) *wire.ControlResponse {
	answer := &wire.ControlResponse{Changed: controlled.Changed, Notes: controlled.Notes}
	for _, refused := range controlled.Errors {
		outcome := &wire.CancelOutcome{}
		if refused != nil {
			s.denied(callerOf(ctx), refused)
			outcome.Error = refused.Error()
		}
		answer.Outcomes = append(answer.Outcomes, outcome)
	}
	return answer
}
