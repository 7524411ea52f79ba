package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// PostSteps passes messages on to the hosts of a job's tasks.
func (s jobService) PostSteps(ctx context.Context, request *connect.Request[wire.PostStepsRequest]) (*connect.Response[wire.PostStepsResponse], error) {
	return onLeader(ctx, s.server, request, wireconnect.JobServiceClient.PostSteps,
		func(ctx context.Context, id identity, q *wire.PostStepsRequest) (*wire.PostStepsResponse, error) {
			for _, m := range q.GetMessages() {
				if err := s.server.config.Agents.PostStep(ctx, m, id.UID); err != nil {
					return nil, err
				}
			}
			return &wire.PostStepsResponse{}, nil
		})
}

// FollowSteps gives a caller what hosts say to it. The first message is empty: from then on none
// passes it by.
func (s jobService) FollowSteps(ctx context.Context, request *connect.Request[wire.FollowStepsRequest], stream *connect.ServerStream[wire.StepMessage]) error {
	if here, err := forwardStream(ctx, s.server, request, wireconnect.JobServiceClient.FollowSteps, stream); !here {
		return err
	}
	id := callerOf(ctx)
	if id.UID == noID {
		return core.Refuse(core.Denied, "owner_unverifiable", s.server.config.Name, id.User)
	}
	return s.server.config.Agents.FollowSteps(ctx, request.Msg.GetCaller(), id.UID, stream.Send)
}

// stepLinkService answers rowel.v1.StepLinkService; see core/wire/step_link.proto for the contract.
type stepLinkService struct{ server *Server }

// Open gives a job's owner access to the agents of its nodes.
func (s stepLinkService) Open(
	ctx context.Context, request *connect.Request[wire.OpenStepLinksRequest],
) (*connect.Response[wire.OpenStepLinksResponse], error) {
	return onLeader(ctx, s.server, request, wireconnect.StepLinkServiceClient.Open,
		func(ctx context.Context, id identity, q *wire.OpenStepLinksRequest) (*wire.OpenStepLinksResponse, error) {
			if s.server.config.OpenStepLinks == nil {
				return &wire.OpenStepLinksResponse{}, nil
			}
			return s.server.config.OpenStepLinks(ctx, q, id.UID)
		})
}
