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

// interceptor stands around every call that the gate let in: it gives every error its status, keeps
// a handler's panic from being anyone else's, and tells what the audit trail has to know.
type interceptor struct{ server *Server }

var _ connect.Interceptor = (*interceptor)(nil)

// WrapUnary guards calls with one answer.
func (g *interceptor) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (response connect.AnyResponse, err error) {
		defer g.recordOutcome(request.Spec().Procedure, time.Now(), &err)
		defer g.recoverPanic(request.Spec().Procedure, &err)
		response, err = next(ctx, request)
		g.server.auditOutcome(callerOf(ctx), err)
		return response, rpc.ToStatus(err)
	}
}

// WrapStreamingHandler guards streams.
func (g *interceptor) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) error {
		return g.stream(ctx, conn.Spec().Procedure, conn.RequestHeader(), func(ctx context.Context) error { return next(ctx, conn) })
	}
}

// stream runs a stream for as long as its caller may have it, and returns its status.
func (g *interceptor) stream(ctx context.Context, procedure string, header http.Header, serve func(context.Context) error) (err error) {
	defer g.recordOutcome(procedure, time.Time{}, &err)
	defer g.recoverPanic(procedure, &err)
	ctx, release := g.server.whileAuthorized(ctx, procedure, header)
	defer release()
	err = serve(ctx)
	if ended := context.Cause(ctx); core.KindOf(ended) == core.Denied || core.KindOf(ended) == core.Unavailable {
		err = ended
	}
	g.server.auditOutcome(callerOf(ctx), err)
	return rpc.ToStatus(err)
}

// reauthorizeEvery is how often it is asked again whether somebody may have the stream that they have.
const reauthorizeEvery = 10 * time.Second

// whileAuthorized returns a context that ends when its caller may not make the call any more, or not
// as who they were: streams live longer than tokens, certificates and rights.
func (s *Server) whileAuthorized(ctx context.Context, call string, header http.Header) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := s.revocations.repeat(reauthorizeEvery, func() {
		if err := s.reauthorize(ctx, call, header); err != nil {
			cancel(err)
		}
	})
	return ctx, func() { stop(); cancel(nil) }
}

// reauthorize returns why the caller of an open stream must lose it, or nil.
func (s *Server) reauthorize(ctx context.Context, call string, header http.Header) error {
	id, err := s.identify(ctx, header)
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	if callerOf(ctx).agent != "" && conn.expired() && core.KindOf(err) != core.Denied {
		return nil // the certificates of all nodes may expire at once, and the jobs there with them
	}
	if _, stale := s.staleness(); stale != nil && err == nil && id.agent == "" && (id.revocable() || id.RoleFromSpec && id.Role > core.RoleUser) {
		return stale // an agent's stream ends with the leadership
	}
	if err == nil {
		err = s.authorize(call, id)
	}
	if err == nil && id.Role < callerOf(ctx).Role {
		err = core.Refuse(core.Unavailable, "role_changed", id.User, id.Role)
	}
	return err
}

// WrapStreamingClient leaves clients as they are.
func (g *interceptor) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// recordOutcome tells how a call ended that began then; a stream's time says nothing, and its
// beginning is the zero time.
func (g *interceptor) recordOutcome(procedure string, began time.Time, err *error) {
	code, took := "ok", time.Duration(0)
	if *err != nil {
		code = connect.CodeOf(*err).String()
	}
	if !began.IsZero() {
		took = time.Since(began)
	}
	g.server.config.Answered(procedure, code, took)
}

func (g *interceptor) recoverPanic(procedure string, err *error) {
	if panicked := recover(); panicked != nil {
		g.server.log.Error("call panicked", "call", procedure, "error", panicked, "stack", string(debug.Stack()))
		*err = rpc.ToStatus(core.Refuse(core.Internal, "call_panicked", procedure))
	}
}
