package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// postSteps passes messages on to the hosts of a job's tasks.
func (s jobService) postSteps(ctx context.Context, id identity, q *wire.PostStepsRequest) (*wire.PostStepsResponse, error) {
	for _, m := range q.GetMessages() {
		if job := s.server.jobOfFormerUser(id, m.GetJob()); job != nil {
			s.server.config.Agents.RefuseStep(m, id.UID, job)
			continue
		}
		if err := s.server.config.Agents.PostStep(ctx, m, id.UID); err != nil {
			return nil, err
		}
	}
	return &wire.PostStepsResponse{}, nil
}

// followSteps gives a caller what hosts say to it. The first message is empty: from then on none
// passes it by.
func (s jobService) followSteps(ctx context.Context, q *wire.FollowStepsRequest, stream *connect.ServerStream[wire.StepMessage]) error {
	id := callerOf(ctx)
	if id.UID == noID {
		return core.Refuse(core.Denied, "owner_unverifiable", s.server.config.Name, id.User)
	}
	return s.server.config.Agents.FollowSteps(ctx, q.GetCaller(), id.UID, stream.Send)
}

// open gives a job's owner access to the agents of its nodes.
func (s stepLinkService) open(ctx context.Context, id identity, q *wire.OpenStepLinksRequest) (*wire.OpenStepLinksResponse, error) {
	if s.server.config.OpenStepLinks == nil {
		return &wire.OpenStepLinksResponse{}, nil
	}
	if job := s.server.jobOfFormerUser(id, q.GetJob()); job != nil {
		return nil, core.Refuse(core.Denied, "steps_denied", job.DisplayID())
	}
	return s.server.config.OpenStepLinks(ctx, q, id.UID)
}

// jobOfFormerUser returns a job that has the caller's UID but another owner, or nil. Dispatch compares only UIDs.
func (s *Server) jobOfFormerUser(id identity, jobID uint64) *core.Job {
	view := s.config.View()
	job := view.Job(core.JobID(jobID))
	if job == nil || job.Spec.UID != id.UID || (access{id, view.Rules()}).hasOwnersRights(job) {
		return nil
	}
	return job
}
