package api

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Connect refuses an agent that has not asked for an upgrade.
func (s agentService) Connect(context.Context, *connect.BidiStream[wire.AgentMessage, wire.ControllerMessage]) error {
	return core.Refuse(core.Invalid, "agent_upgrade_missing", agentconn.Protocol)
}

// upgradable serves the agents that ask for an upgrade, and passes other requests on.
func (s agentService) upgradable(next http.Handler) http.Handler {
	const procedure = wireconnect.AgentServiceConnectProcedure
	refusals, interceptor := connect.NewErrorWriter(), &interceptor{s.server}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := r.Context().Value(connectionKey{}).(*connection)
		if conn == nil || !agentconn.Requested(r) {
			next.ServeHTTP(w, r)
			return
		}
		standby := r.Header.Get(agentconn.StandbyHeader) != ""
		if !standby {
			if err := s.redirect(r.Context()); err != nil {
				interceptor.recordOutcome(procedure, time.Time{}, &err)
				_ = refusals.Write(w, r, err) // the agent may be gone
				return
			}
		}
		stream, err := agentconn.Accept(w, r, func() int { return s.server.config.View().NodeCount() }, s.server.listedFollowers)
		if err != nil {
			s.server.log.Debug("agent connection not upgraded", "addr", conn.address, "error", err)
			return
		}
		// The session gets a new goroutine and context, which frees the buffers of HTTP and the stack of the handshake.
		// From here that goroutine owns the connection, and closes it with End.
		header, id := r.Header, callerOf(r.Context())
		started := s.server.upgraded.start(func(serving context.Context) {
			ctx := context.WithValue(context.WithValue(serving, connectionKey{}, conn), callerKey{}, id)
			if standby {
				if err := s.server.holdStandby(ctx, stream, header); err != nil {
					stream.End(err)
					return
				}
			}
			stream.Start()
			err := interceptor.stream(ctx, procedure, header, func(ctx context.Context) error {
				return s.serve(ctx, conn.address, stream, stream.Abort)
			})
			stream.End(rpc.FromStatus(err))
		})
		if !started {
			stream.Start()
			stream.End(core.Refuse(core.Unavailable, "controller_stopping", s.server.config.Name))
		}
	})
}

func (s agentService) serve(ctx context.Context, address string, stream dispatch.Stream, abort func()) error {
	s.server.noteStreamCertificate(ctx)
	var once sync.Once
	ended := func() {}
	arrived := func() { once.Do(func() { ended = s.server.config.AgentPaths.Connected(agentName(ctx)) }) }
	defer func() {
		once.Do(func() {}) // Receive may outlast the session
		ended()
	}()
	return s.server.config.Agents.Serve(ctx, address, serverStream{Stream: stream, node: callerOf(ctx).agent, abort: abort, arrived: arrived})
}

// agentName identifies an agent before its hello: by its certificate, or else by its machine's address.
func agentName(ctx context.Context) string { return cmp.Or(callerOf(ctx).agent, callerOf(ctx).From) }

// redirect returns nil on the leader, and elsewhere the error that names the leader.
func (s agentService) redirect(ctx context.Context) error {
	leader := s.awaitElection(ctx)
	if leader.Self {
		return nil
	}
	refusal := connect.NewError(connect.CodeFailedPrecondition, core.Refuse(core.NotLeader, "not_leader", s.server.config.Name))
	refusal.Meta().Set(rpc.KindHeader, core.NotLeader.String())
	if leader.APIAddress != "" {
		refusal.Meta().Set(rpc.LeaderHeader, leader.APIAddress)
		s.server.config.AgentPaths.Redirected(agentName(ctx), leader.Name)
	}
	return refusal
}

// electionWait is how long an agent's request waits for a leader. Asking again would cost another TLS handshake.
const electionWait = time.Second

// awaitElection returns the leader once agents can be served or sent to it, or after electionWait.
func (s agentService) awaitElection(ctx context.Context) Leader {
	timeout := time.NewTimer(electionWait)
	defer timeout.Stop()
	for {
		announced := s.server.config.View().Changed() // a new leader's address arrives through the log
		leader := s.server.config.Leader()
		if leader.Self || (leader.APIAddress != "" && leader.Name != s.server.config.Name) {
			return leader
		}
		select {
		case <-announced:
		case <-leader.Changed:
		case <-timeout.C:
			return leader
		case <-ctx.Done():
			return leader
		}
	}
}

// serverStream is an agent's stream that can be aborted while a Send waits for a peer that does not read.
type serverStream struct {
	dispatch.Stream
	node  string // the node that the agent's certificate names; empty: it may register any
	abort func()

	arrived func() // called after each message
}

// Receive returns the agent's next message, and refuses one that speaks for another node.
func (s serverStream) Receive() (*wire.AgentMessage, error) {
	message, err := s.Stream.Receive()
	if err == nil {
		s.arrived()
	}
	if name := message.GetHello().GetNode().GetName(); err == nil && s.node != "" && name != "" && name != s.node {
		return nil, core.Refuse(core.Denied, "agent_certificate_mismatch", name, s.node)
	}
	return message, err
}

// Abort makes every Send and Receive return an error soon.
func (s serverStream) Abort() { s.abort() }
