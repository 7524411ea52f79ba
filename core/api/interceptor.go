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

// interceptor wraps every call that authMiddleware has admitted. It converts errors to statuses, recovers from a
// handler's panic, and records the outcome in the metrics and the audit log.
type interceptor struct{ server *Server }

var _ connect.Interceptor = (*interceptor)(nil)

// WrapUnary wraps calls with one response.
func (g *interceptor) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (response connect.AnyResponse, err error) {
		defer g.recordOutcome(request.Spec().Procedure, time.Now(), &err)
		defer g.recoverPanic(request.Spec().Procedure, &err)
		response, err = next(ctx, request)
		g.server.auditOutcome(callerOf(ctx), err)
		return response, rpc.ToStatus(err)
	}
}

// WrapStreamingHandler wraps streams.
func (g *interceptor) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) error {
		return g.stream(ctx, conn.Spec().Procedure, conn.RequestHeader(), func(ctx context.Context) error { return next(ctx, conn) })
	}
}

// stream runs a stream while its caller stays authorized, and returns its status.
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

// reauthorizeEvery is how often the caller of an open stream is authenticated and authorized again.
const reauthorizeEvery = 10 * time.Second

// whileAuthorized returns a context that ends when the caller loses its permission or its role, because streams outlive
// tokens, certificates and roles. The check runs on a timer's goroutine, and only cancels that context.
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
	dependsOnState := id.revocable() || (id.RoleFromSpec && id.Role > core.RoleUser)
	isAgent := id.agent != "" // its stream ends with the leadership
	if _, stale := s.staleness(); stale != nil && err == nil && dependsOnState && !isAgent {
		return stale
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

// recordOutcome reports a call's status and duration to the metrics. For a stream, began is the zero time.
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
