package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// AgentDialer returns a dialer of agent streams. Each stream has its own connection, which ends with the dialer's
// context. An invalid address is the dialer's error; the stream's Receive returns all others.
func AgentDialer(options ...apiclient.Option) agent.Dialer {
	var o rpc.Options
	for _, option := range options {
		option(&o)
	}
	return func(ctx context.Context, address string) (agent.Stream, error) {
		conn, request, err := rpc.DialHTTP1(ctx, address, o, wireconnect.AgentServiceConnectProcedure)
		switch {
		case err != nil && !rpc.IsDialError(err):
			return nil, err
		case err != nil:
			return connectionFailed(err), nil
		}
		stream, err := agentconn.Upgrade(ctx, conn, request)
		var refusal *agentconn.Refusal
		switch {
		case err == nil:
			return upgradedStream{Client: stream}, nil
		case !errors.As(err, &refusal):
			return connectionFailed(fmt.Errorf("open the agent's stream: %w", err)), nil
		case refusal.Kind == core.NotLeader:
			return failedStream{&agent.NotLeaderError{Leader: refusal.Leader}}, nil
		}
		return failedStream{core.Errorf(refusal.Kind, "%s", refusal.Message)}, nil
	}
}

// connectionFailed treats a new connection that the controller has closed as overload, since that is how it sheds load.
func connectionFailed(err error) failedStream {
	for _, closed := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, closed) {
			return failedStream{core.Errorf(core.Exhausted, "the controller closed the connection and may be overloaded: %w", err)}
		}
	}
	return failedStream{core.Errorf(core.Unavailable, "%w", err)}
}

// upgradedStream reports the end of a leadership as an agent.NotLeaderError.
type upgradedStream struct {
	*agentconn.Client
	awaitInvitation func(deposed bool) *invitation // waits for an election; nil: the agent has no standby connections
}

func (s upgradedStream) Receive() (*wire.ControllerMessage, error) {
	message, err := s.Client.Receive()
	kind := core.KindOf(err)
	leaderLost := err != nil && (kind == core.NotLeader || kind == core.Unavailable)
	if leaderLost && s.awaitInvitation != nil {
		if next := s.awaitInvitation(kind == core.NotLeader); next != nil {
			return nil, fmt.Errorf("%w; %w", err, &agent.NotLeaderError{Leader: next.address})
		}
	}
	if err != nil && core.KindOf(err) == core.NotLeader {
		return nil, &agent.NotLeaderError{}
	}
	return message, err
}

// failedStream is a stream that could not be opened.
type failedStream struct{ cause error }

func (failedStream) Send(*wire.AgentMessage) error               { return io.EOF }
func (s failedStream) Receive() (*wire.ControllerMessage, error) { return nil, s.cause }
func (failedStream) CloseRequest() error                         { return nil }
func (failedStream) CloseResponse() error                        { return nil }
