package api

import (
	"context"
	"net/http"
	"runtime/debug"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// guard stands around every call that the gate let in: it gives every error its status, keeps
// a handler's panic from being anyone else's, and tells what the audit trail has to know.
type guard struct{ server *Server }

var _ connect.Interceptor = (*guard)(nil)

// WrapUnary guards calls with one answer.
func (g *guard) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (response connect.AnyResponse, err error) {
		defer g.answered(request.Spec().Procedure, time.Now(), &err)
		defer g.recover(request.Spec().Procedure, &err)
		response, err = next(ctx, request)
		g.server.conclude(callerOf(ctx), err)
		return response, rpc.ToStatus(err)
	}
}

// WrapStreamingHandler guards streams.
func (g *guard) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) (err error) {
		defer g.answered(conn.Spec().Procedure, time.Time{}, &err)
		defer g.recover(conn.Spec().Procedure, &err)
		ctx, release := g.server.whileAllowed(ctx, conn.Spec().Procedure, conn.RequestHeader())
		defer release()
		err = next(ctx, conn)
		if ended := context.Cause(ctx); core.KindOf(ended) == core.Denied || core.KindOf(ended) == core.Unavailable {
			err = ended
		}
		g.server.conclude(callerOf(ctx), err)
		return rpc.ToStatus(err)
	}
}

// judgeEvery is how often it is asked again whether somebody may have the stream that they have.
const judgeEvery = 10 * time.Second

// whileAllowed returns a context that ends when its caller may not make the call any more, or not
// as who they were: streams live longer than tokens, certificates and rights.
func (s *Server) whileAllowed(ctx context.Context, call string, header http.Header) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		ticker := time.NewTicker(judgeEvery)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-s.revocations.next():
			case <-ticker.C:
			}
			id, err := s.identify(ctx, header)
			conn, _ := ctx.Value(connectionKey{}).(*connection)
			if callerOf(ctx).agent != "" && conn.expired() && core.KindOf(err) != core.Denied {
				continue // the certificates of all nodes may expire at once, and the jobs there with them
			}
			if err == nil {
				err = s.authorize(call, id)
			}
			if err == nil && id.Role < callerOf(ctx).Role {
				err = core.Errorf(core.Unavailable, "the role of user %s changed to %s: retry the request", id.User, id.Role)
			}
			if err != nil {
				cancel(err)
				return
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// WrapStreamingClient leaves clients as they are.
func (g *guard) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// answered tells how a call ended that began then; a stream's time says nothing, and its
// beginning is the zero time.
func (g *guard) answered(procedure string, began time.Time, err *error) {
	code, took := "ok", time.Duration(0)
	if *err != nil {
		code = connect.CodeOf(*err).String()
	}
	if !began.IsZero() {
		took = time.Since(began)
	}
	g.server.config.Answered(procedure, code, took)
}

func (g *guard) recover(procedure string, err *error) {
	if panicked := recover(); panicked != nil {
		g.server.log.Error("call panicked", "call", procedure, "error", panicked, "stack", string(debug.Stack()))
		*err = rpc.ToStatus(core.Errorf(core.Internal, "internal error in %s: see the controller's log", procedure))
	}
}
