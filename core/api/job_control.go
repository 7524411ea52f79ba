package api

import (
	"cmp"
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// cancel ends jobs.
func (s jobService) cancel(ctx context.Context, id identity, q *wire.CancelRequest) (*wire.CancelResponse, error) {
	answer, err := s.server.controlQueue(ctx, id, &wire.JobSelection{Refs: q.GetRefs(), Filter: q.GetFilter()}, func(part core.JobSelection) core.Command {
		return core.CancelJobs{JobSelection: part, By: id.User}
	})
	return &wire.CancelResponse{Outcomes: answer.GetOutcomes(), Changed: answer.GetChanged()}, err
}

// hold keeps jobs from starting. An operator's hold is one that only operators undo,
// unless they want it otherwise.
func (s jobService) hold(ctx context.Context, id identity, q *wire.HoldRequest) (*wire.ControlResponse, error) {
	hold := core.HeldByOperator
	if q.GetReleasable() || id.Role < core.RoleOperator {
		hold = core.HeldByUser
	}
	return s.server.controlQueue(ctx, id, q.GetJobs(), func(part core.JobSelection) core.Command {
		return core.HoldJobs{JobSelection: part, Hold: hold, By: id.User}
	})
}

// release undoes holds.
func (s jobService) release(ctx context.Context, id identity, q *wire.ReleaseRequest) (*wire.ControlResponse, error) {
	return s.server.controlQueue(ctx, id, q.GetJobs(), func(part core.JobSelection) core.Command {
		return core.ReleaseJobs{JobSelection: part, By: id.User}
	})
}

// requeue ends running jobs and queues them again.
func (s jobService) requeue(ctx context.Context, id identity, q *wire.RequeueRequest) (*wire.ControlResponse, error) {
	hold := core.NotHeld
	switch {
	case q.GetHold() && id.Role < core.RoleOperator:
		hold = core.HeldByUser
	case q.GetHold():
		hold = core.HeldByOperator
	}
	return s.server.control(ctx, id, q.GetJobs(), func(part core.JobSelection) core.Command {
		return core.RequeueJobs{JobSelection: part, Hold: hold, By: id.User, Finished: true}
	})
}

// update changes what jobs ask for.
func (s jobService) update(ctx context.Context, id identity, q *wire.UpdateRequest) (*wire.ControlResponse, error) {
	jobs, err := s.server.selection(ctx, id, q.GetJobs())
	if err != nil {
		return nil, err
	}
	changes, err := wire.ToJobChanges(q.GetChanges())
	if err != nil {
		return nil, err
	}
	return s.server.update(ctx, id, core.UpdateJobs{JobSelection: jobs, Changes: changes, By: id.User})
}

// selection returns which jobs a request is about: for users, whatever it says, their own
// ones alone.
func (s *Server) selection(ctx context.Context, id identity, m *wire.JobSelection) (core.JobSelection, error) {
	jobs, err := wire.ToJobSelection(m)
	if err != nil {
		return core.JobSelection{}, err
	}
	jobs.Filter.Accounts, jobs.Filter.QOS = s.config.View().Rules().FoldFilter(jobs.Filter.Accounts, jobs.Filter.QOS)
	if err := s.userNames().CheckKnown(jobs.Filter.Users); err != nil {
		return core.JobSelection{}, err
	}
	jobs.Filter.Users = s.usersOfFilter(ctx, jobs.Filter.Users)
	jobs = core.JobSelection{Refs: jobs.Refs, Filter: jobs.Filter} // the rest is not the client's to set
	if id.Role < core.RoleOperator {
		jobs.Owner = &id.UID
	}
	return jobs, nil
}

// controlFunc returns the command for a selection of jobs.
type controlFunc func(core.JobSelection) core.Command

// control proposes a command about a selection of jobs.
func (s *Server) control(ctx context.Context, id identity, m *wire.JobSelection, command controlFunc) (*wire.ControlResponse, error) {
	jobs, err := s.selection(ctx, id, m)
	if err != nil {
		return nil, err
	}
	done, err := s.proposeInParts(ctx, jobs, command)
	if err != nil {
		return nil, err
	}
	return s.controlResponse(ctx, done), nil
}

// controlQueue is control for a command that changes pending jobs, of which a filter can match millions.
func (s *Server) controlQueue(ctx context.Context, id identity, m *wire.JobSelection, command controlFunc) (*wire.ControlResponse, error) {
	jobs, err := s.selection(ctx, id, m)
	if err != nil {
		return nil, err
	}
	if len(jobs.Refs) == 0 { // the view must have every job that was acknowledged
		if err := s.config.Replica.Barrier(ctx); err != nil {
			return nil, err
		}
	}
	jobs, narrowed := s.config.View().Candidates(jobs, id.User)
	if !narrowed {
		return s.control(ctx, id, m, command)
	}
	if len(jobs.Refs) == 0 {
		return &wire.ControlResponse{}, nil
	}
	done, err := s.proposeInParts(ctx, jobs, command)
	if err != nil {
		return nil, err
	}
	return &wire.ControlResponse{Changed: done.Changed}, nil // a filter skips the jobs that are refused
}

// proposeInParts proposes as many commands as the selection needs for each to be quick to apply, and merges their results.
func (s *Server) proposeInParts(ctx context.Context, jobs core.JobSelection, command controlFunc) (done core.Controlled, _ error) {
	view := s.config.View()
	defer s.selections.open(view.MaySelect(jobs, callerOf(ctx).User))()
	parts, places := view.Split(jobs)
	var refused []error
	isFirst := true
	for _, part := range parts {
		first := len(refused)
		refused = append(refused, make([]error, len(part.Refs))...)
		for next := new(core.SelectionCursor); next != nil; isFirst = false {
			part.From = *next
			result, err := s.config.Replica.Propose(ctx, command(part))
			if err != nil && !isFirst {
				return done, core.Refuse(core.Unknown, "applied_in_part", done.Changed, err)
			} else if err != nil {
				return done, err
			}
			watchdog.Advance(ctx)
			controlled := result.(core.Controlled)
			done.Changed, done.Notes, next = done.Changed+controlled.Changed, append(done.Notes, controlled.Notes...), controlled.Next
			for i := range part.Refs {
				refused[first+i] = cmp.Or(refused[first+i], controlled.Errors[i])
			}
		}
	}
	done.Errors = make([]error, len(places))
	for i, place := range places {
		if place != state.NoPlace {
			done.Errors[i] = refused[place]
		}
	}
	return done, nil
}

// controlResponse converts the outcome of a command about jobs, and records its denials in the audit log.
func (s *Server) controlResponse(ctx context.Context, controlled core.Controlled) *wire.ControlResponse {
	answer := &wire.ControlResponse{Changed: controlled.Changed, Notes: controlled.Notes}
	for _, refused := range controlled.Errors {
		s.auditDenial(callerOf(ctx), refused)
		answer.Outcomes = append(answer.Outcomes, wire.FromOutcome(refused))
	}
	return answer
}
