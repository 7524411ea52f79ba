package api

import (
	"context"
	"net/http"
	"reflect"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
)

// whileLeading returns a context that also ends when the current leader loses its leadership. Otherwise a leader that
// vanishes would keep forwarded requests waiting until the connection times out.
func (s *Server) whileLeading(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	passedTo := s.config.Leader()
	go func() {
		for leader := passedTo; leader.Name == passedTo.Name; leader = s.config.Leader() {
			if !chans.Await(ctx, leader.Changed) {
				return
			}
		}
		cancel(core.Refuse(core.Unknown, "leadership_lost", passedTo.Name))
	}()
	return ctx, func() { cancel(nil) }
}

// leaderConn returns the connection to the leader, or nil if this replica leads. It is no method: see [rpc.Link].
func leaderConn(s *Server, header http.Header) (*rpc.Conn, error) {
	leader := s.config.Leader()
	switch {
	case leader.Self:
		return nil, nil
	case leader.Name == "":
		return nil, core.Refuse(core.Unavailable, "no_leader")
	case leader.Name == s.config.Name:
		return nil, core.Refuse(core.Unavailable, "leader_catching_up", leader.Name)
	case header.Get(rpc.ForwardedHeader) != "":
		return nil, core.Refuse(core.NotLeader, "no_longer_leader", s.config.Name)
	case leader.APIAddress == "":
		return nil, core.Refuse(core.Unavailable, "leader_address_unknown", leader.Name)
	}
	link, err := s.peers.To(rpc.Peer{Name: leader.Name, Address: leader.APIAddress}, s.config.Credentials)
	if err != nil {
		return nil, err
	}
	return link.(*rpc.Conn), nil
}

// method is a method expression of the generated client C, such as wireconnect.JobServiceClient.Cancel.
type method[C, Q, A any] = func(C, context.Context, *connect.Request[Q]) (*connect.Response[A], error)

// clientOf returns the connection's generated client of type C.
func clientOf[C any](conn *rpc.Conn) C {
	return fieldOf(conn, reflect.TypeFor[func() C]()).(func() C)()
}

// fieldOf is not generic, so that it is compiled once.
func fieldOf(conn *rpc.Conn, kind reflect.Type) any {
	for field, value := range reflect.ValueOf(&conn.Clients).Elem().Fields() {
		if field.Type == kind {
			return value.Interface()
		}
	}
	panic("rpc.Conn has no field of type " + kind.String())
}

func respond[A any](answer *A, err error) (*connect.Response[A], error) {
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(answer), nil
}

// onLeader serves a call locally if this replica leads, and otherwise forwards it.
func onLeader[C, Q, A any](
	ctx context.Context, s *Server, request *connect.Request[Q], remote method[C, Q, A],
	here func(context.Context, identity, *Q) (*A, error),
) (*connect.Response[A], error) {
	return onLeaderWithin(ctx, s, s.whileLeading, request, remote, here)
}

// onLeaderWithin is onLeader with another bound on the forwarded call than whileLeading.
func onLeaderWithin[C, Q, A any](
	ctx context.Context, s *Server, bound func(context.Context) (context.Context, context.CancelFunc), request *connect.Request[Q],
	remote method[C, Q, A], here func(context.Context, identity, *Q) (*A, error),
) (*connect.Response[A], error) {
	id := callerOf(ctx)
	leader, err := leaderConn(s, request.Header())
	if err != nil {
		return nil, err
	}
	if leader == nil {
		return respond(once(ctx, s, request.Msg, nil, func(ctx context.Context) (*A, error) { return here(ctx, id, request.Msg) }))
	}
	outgoing := connect.NewRequest(request.Msg)
	s.forwardIdentity(id, outgoing.Header())
	passed, release := bound(withCallersKey(ctx))
	defer release()
	response, err := remote(clientOf[C](leader), passed, outgoing)
	if err != nil {
		return nil, fromLeader(passed, err)
	}
	return connect.NewResponse(response.Msg), nil
}

// read serves a call from the view. A stale read is served at once. Any other is served by the leader, after a barrier.
func read[C, Q, A any](
	ctx context.Context, s *Server, stale bool, request *connect.Request[Q], remote method[C, Q, A],
	here func(context.Context, *Q) (*A, error),
) (*connect.Response[A], error) {
	if stale {
		return respond(here(ctx, request.Msg))
	}
	return onLeader(ctx, s, request, remote, func(ctx context.Context, _ identity, q *Q) (*A, error) {
		if err := s.config.Replica.Barrier(ctx); err != nil {
			return nil, err
		}
		return here(ctx, q)
	})
}

// forwardStream reports whether this replica leads, and so must answer a call itself. Otherwise it copies the
// leader's answers to the client, and the call ends with err.
func forwardStream[C, Q, A any](
	ctx context.Context, s *Server, request *connect.Request[Q],
	remote func(C, context.Context, *connect.Request[Q]) (*connect.ServerStreamForClient[A], error), to *connect.ServerStream[A],
) (here bool, err error) {
	leader, err := leaderConn(s, request.Header())
	if err != nil || leader == nil {
		return err == nil, err
	}
	outgoing := connect.NewRequest(request.Msg)
	s.forwardIdentity(callerOf(ctx), outgoing.Header())
	ctx, release := s.whileLeading(ctx)
	defer release()
	from, err := remote(clientOf[C](leader), ctx, outgoing)
	if err != nil {
		return false, fromLeader(ctx, err)
	}
	defer from.Close()
	for from.Receive() {
		if err := to.Send(from.Msg()); err != nil {
			return false, err
		}
	}
	if err := from.Err(); err != nil {
		return false, fromLeader(ctx, err)
	}
	return false, nil
}

// readStream is forwardStream with the rules of read.
func readStream[C, Q, A any](
	ctx context.Context, s *Server, stale bool, request *connect.Request[Q],
	remote func(C, context.Context, *connect.Request[Q]) (*connect.ServerStreamForClient[A], error), to *connect.ServerStream[A],
) (here bool, err error) {
	if stale {
		return true, nil
	}
	if here, err := forwardStream(ctx, s, request, remote, to); !here {
		return false, err
	}
	err = s.config.Replica.Barrier(ctx)
	return err == nil, err
}

// uploadOnLeader is onLeader for an upload that was received in full.
func uploadOnLeader[C, H, Q, A any](
	ctx context.Context, s *Server, from *connect.ClientStream[Q], upload rpc.Upload[H, Q, A], header *H, data []byte,
	open func(C, context.Context) *connect.ClientStreamForClient[Q, A], here func(context.Context) (*A, error),
) (*connect.Response[A], error) {
	leader, err := leaderConn(s, from.RequestHeader())
	if err != nil {
		return nil, err
	}
	if leader == nil {
		return respond(once(ctx, s, header, data, here))
	}
	ctx, release := s.whileLeading(withCallersKey(ctx))
	defer release()
	stream := open(clientOf[C](leader), ctx)
	s.forwardIdentity(callerOf(ctx), stream.RequestHeader())
	response, err := upload.Send(stream, header, data, nil)
	if err != nil {
		return nil, fromLeader(ctx, err)
	}
	return connect.NewResponse(response), nil
}

// fromLeader converts the error of a forwarded call, and keeps its message and kind. If the leader was lost during the
// call, the outcome is unknown.
func fromLeader(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); core.KindOf(cause) == core.Unknown {
		return cause
	}
	if rpc.IsDialError(err) {
		return core.Refuse(core.Unavailable, "leader_unreachable", err)
	}
	if rpc.IsUnread(err) {
		return rpc.Unread(rpc.FromStatus(err))
	}
	return rpc.FromStatus(err)
}
