package api

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// suspend stops the processes of running jobs.
func (s jobService) suspend(ctx context.Context, id identity, q *wire.SuspendJobsRequest) (*wire.ControlResponse, error) {
	return s.server.control(ctx, id, q.GetJobs(), func(part core.JobSelection) core.Command {
		return core.SuspendJobs{JobSelection: part, By: id.User}
	})
}

// resume lets suspended jobs run on.
func (s jobService) resume(ctx context.Context, id identity, q *wire.ResumeJobsRequest) (*wire.ControlResponse, error) {
	return s.server.control(ctx, id, q.GetJobs(), func(part core.JobSelection) core.Command {
		return core.ResumeJobs{JobSelection: part, By: id.User}
	})
}

// signal sends a signal to the processes of running jobs. Nothing of it is replicated.
func (s jobService) signal(ctx context.Context, id identity, q *wire.SignalJobsRequest) (*wire.ControlResponse, error) {
	jobs, err := s.server.selection(ctx, id, q.GetJobs())
	if err != nil {
		return nil, err
	}
	return s.server.signal(id, jobs, q)
}

// maxSignal is the highest number of a signal on Linux.
const maxSignal = 64

// signal does it for each reference by itself, as control does.
func (s *Server) signal(id identity, jobs core.JobSelection, q *wire.SignalJobsRequest) (*wire.ControlResponse, error) {
	answer, view := &wire.ControlResponse{}, s.config.View()
	send := func(of core.JobSelection) error {
		running, err := view.Running(of, id.User)
		if err == nil && (q.GetSignal() < 1 || q.GetSignal() > maxSignal) {
			return core.Refuse(core.Invalid, "signal_invalid", q.GetSignal(), maxSignal)
		}
		for _, job := range running {
			if err = s.config.Agents.Signal(job, q.GetSignal(), q.GetScope()); err != nil {
				return err
			}
			answer.Changed++
		}
		return err
	}
	if len(jobs.Refs) == 0 {
		return answer, send(jobs)
	}
	for _, ref := range jobs.Refs {
		err := send(core.JobSelection{Refs: []core.JobRef{ref}, Filter: jobs.Filter, Owner: jobs.Owner})
		s.auditDenial(id, err)
		answer.Outcomes = append(answer.Outcomes, wire.FromOutcome(err))
	}
	return answer, nil
}
