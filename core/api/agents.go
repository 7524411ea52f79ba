package api

import (
	"context"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// agentService answers rowel.v1.AgentService; see core/wire/agent.proto for the
// contract.
type agentService struct{ *Server }

// Connect serves one agent for as long as this replica leads.
func (s agentService) Connect(ctx context.Context, stream *connect.BidiStream[wire.AgentMessage, wire.ControllerMessage]) error {
	if leader := s.config.Leader(); !leader.Self {
		refusal := connect.NewError(connect.CodeFailedPrecondition, core.Errorf(core.NotLeader, "controller %s is not the leader", s.config.Name))
		refusal.Meta().Set(rpc.KindHeader, core.NotLeader.String())
		if leader.APIAddress != "" {
			refusal.Meta().Set(rpc.LeaderHeader, leader.APIAddress)
		}
		return refusal
	}
	s.noteStreamCertificate(ctx)
	abort, _ := ctx.Value(abortKey{}).(func())
	return s.config.Agents.Serve(ctx, stream.Peer().Addr, serverStream{stream, callerOf(ctx).agent, abort})
}

// serverStream is an agent's stream that can be cut while a Send waits for a peer that
// does not read.
type serverStream struct {
	*connect.BidiStream[wire.AgentMessage, wire.ControllerMessage]
	node  string // whose agent it is, by its certificate; empty: it may be any
	abort func()
}

// Receive returns the agent's next message, and refuses one that speaks for another node.
func (s serverStream) Receive() (*wire.AgentMessage, error) {
	message, err := s.BidiStream.Receive()
	if name := message.GetHello().GetNode().GetName(); err == nil && s.node != "" && name != "" && name != s.node {
		return nil, core.Errorf(core.Denied, "permission denied: the agent registers as node %.80q, but its certificate is for node %s", name, s.node)
	}
	return message, err
}

// Abort makes every Send and Receive return an error soon.
func (s serverStream) Abort() {
	if s.abort != nil {
		s.abort()
	}
}

type abortKey struct{}

// abortable lets the handlers below it cut their request's connection by deadlines in
// the past.
func abortable(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		abort := func() {
			past := time.Unix(1, 0)
			_ = control.SetReadDeadline(past)
			_ = control.SetWriteDeadline(past)
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), abortKey{}, abort)))
	})
}
