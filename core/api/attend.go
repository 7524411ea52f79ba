package api

import (
	"context"
	"net"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// unacknowledgedTimeout is how long the machine of an attending client may leave data unacknowledged.
const unacknowledgedTimeout = 10 * time.Second

// Attend keeps an attached job while its client is connected.
func (s stepLinkService) Attend(
	ctx context.Context, request *connect.Request[wire.AttendRequest], stream *connect.ServerStream[wire.AttendResponse],
) error {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	conn.closeIfUnacknowledged()
	leader, err := s.leaderStubs(request.Header())
	if err != nil {
		return err
	}
	if leader != nil {
		return passStream(ctx, s.Server, leader.StepLinks.Attend, request.Msg, stream)
	}
	if err := s.config.Replica.Barrier(ctx); err != nil {
		return err
	}
	job := s.config.View().Job(core.JobID(request.Msg.GetJob()))
	switch {
	case job == nil || s.config.Attend == nil:
		return nil
	case !s.sightOf(ctx).owns(job):
		return core.Errorf(core.Denied, "permission denied: job %s belongs to another user", job.DisplayID())
	}
	return s.config.Attend(ctx, job.ID, func() error { return stream.Send(&wire.AttendResponse{}) })
}

// closeIfUnacknowledged has the kernel close a TCP connection to a machine that has crashed. Unlike a ping, it tolerates
// a process that is merely stopped.
func (c *connection) closeIfUnacknowledged() {
	if c == nil || c.guest == nil {
		return
	}
	conn := c.guest.Conn
	for {
		wrapper, wraps := conn.(interface{ NetConn() net.Conn })
		if !wraps {
			break
		}
		conn = wrapper.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // these fail only if the connection is closed
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(unacknowledgedTimeout.Milliseconds()))
		})
	}
}
