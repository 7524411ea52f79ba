package api

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// unacknowledgedTimeout is how long the machine of an attending client may leave data unacknowledged.
const unacknowledgedTimeout = 10 * time.Second

// Attend keeps an attached job while its client is connected.
func (s attachedJobService) Attend(
	ctx context.Context, request *connect.Request[wire.AttendRequest], stream *connect.ServerStream[wire.AttendResponse],
) error {
	if conn, _ := ctx.Value(connectionKey{}).(*connection); conn != nil && conn.preAuth != nil {
		rpc.LimitUnacknowledged(conn.preAuth, unacknowledgedTimeout) // unlike a ping, it tolerates a stopped process
	}
	if here, err := readStream(ctx, s.server, false, request, wireconnect.AttachedJobServiceClient.Attend, stream); !here {
		return err
	}
	job := s.server.config.View().Job(core.JobID(request.Msg.GetJob()))
	switch {
	case job == nil || s.server.config.Attend == nil:
		return nil
	case !s.server.jobAccessOf(ctx).owns(job):
		return core.Refuse(core.Denied, "attend_denied", job.DisplayID())
	}
	return s.server.config.Attend(ctx, job.ID, func(notice string) error { return stream.Send(&wire.AttendResponse{Notice: notice}) })
}
