package api

import (
	"context"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// authMiddleware authenticates, authorizes and rate-limits a request by its headers alone, so the body of a refused
// request is never decoded.
func (s *Server) authMiddleware(next http.Handler) http.Handler {
	refusals := connect.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == echoPath {
			s.serveEcho(w, r)
			return
		}
		call, fromNode := strings.CutPrefix(r.URL.Path, rpc.NodePrefix)
		if fromNode {
			w.Header().Set(rpc.NodeSupportHeader, "true")
		}
		call, delegated := strings.CutPrefix(call, rpc.DelegatedPrefix)
		if fromNode || delegated {
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = call, ""
		}
		_, known := callRules[call]
		lacksUser := delegated && r.Header.Get(rpc.DelegatedHeader) == "" // an older agent drops the header
		if !known || lacksUser {
			http.NotFound(w, r)
			return
		}
		if r.ProtoMajor == 1 { // the last answer on the connection may have left a deadline
			_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
		}
		ctx, request, err := s.admitCall(r.Context(), call, r.Header)
		defer request.End()
		if err == nil {
			callerOf(ctx).request.key, err = keyOf(call, r.Header)
		}
		if err != nil {
			if conn, _ := r.Context().Value(connectionKey{}).(*connection); conn.expired() || conn.wasRefused() {
				w.Header().Set("Connection", "close") // the next connection may present a renewed certificate
			}
			if s.redirectNode(w, r.Header, err) {
				return
			}
			err = rpc.Unread(err)
			(&interceptor{s}).recordOutcome(call, time.Time{}, &err)
			_ = refusals.Write(w, r, err) // the client may be gone
			return
		}
		if callerOf(ctx).agent != "" { // its streams are long-lived, and core/dispatch limits them
			next.ServeHTTP(w, r.WithContext(ctx))
			return
		}
		if limit := s.config.InFlightBytes; limit != nil && writes[call] == submission {
			defer request.ChargeShare(r, limit())()
			defer s.submissions.Charge(r, limit())()
		}
		request.Serve(next, w, r.WithContext(ctx))
	})
}

// admitCall identifies the caller, and checks its permission and its rate limits. Handlers find the caller in the
// returned context, with callerOf. The request must be ended also after an error.
func (s *Server) admitCall(ctx context.Context, call string, header http.Header) (context.Context, *ratelimit.Request, error) {
	if err := s.config.Refuse(call); err != nil {
		return ctx, nil, err
	}
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	arrived := time.Now()
	id, err := s.checkAccess(ctx, call, header)
	request, limitErr := s.limitCall(call, id, conn)
	if limitErr != nil {
		return ctx, request, limitErr
	}
	if err != nil {
		if id, err = s.retryAccessCheck(ctx, call, header, arrived, id, err); err == nil { // the caller may have other limits now
			request.End()
			request, err = s.limitCall(call, id, conn)
		}
	}
	if err != nil && core.KindOf(err) != core.Denied {
		return ctx, request, err
	}
	if err != nil {
		event := eventOf(call, id)
		event.Denied, event.Refused, event.Coded = true, err.Error(), core.MessageOf(err)
		s.auditQueue.add(event)
		return ctx, request, err
	}
	id.request = s.newRequestState(call, id)
	return context.WithValue(ctx, callerKey{}, id), request, nil
}
