package api

import (
	"context"
	"errors"
	"io"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

// AgentDialer returns what opens an agent's stream to the controller at an address, each on a
// connection of its own that ends with the stream.
func AgentDialer(options ...Option) agent.Dialer {
	var o rpc.Options
	for _, option := range options {
		option(&o)
	}
	return func(ctx context.Context, address string) (agent.Stream, error) {
		conn, err := rpc.NewConn(address, o)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, conn.Close)
		return &agentStream{conn.Agents.Connect(ctx)}, nil
	}
}

type clientStream = connect.BidiStreamForClient[wire.AgentMessage, wire.ControllerMessage]

// agentStream gives the generated stream's errors their kinds.
type agentStream struct{ *clientStream }

// Send sends one message. io.EOF says that the controller has ended the stream, and that Receive
// tells why.
func (s *agentStream) Send(message *wire.AgentMessage) error {
	wire.RepairText(message) // it quotes file names, programs and the kernel
	err := s.clientStream.Send(message)
	if errors.Is(err, io.EOF) {
		return io.EOF
	}
	return rpc.FromStatus(err)
}

// Receive returns the next message, or why the stream ended.
func (s *agentStream) Receive() (*wire.ControllerMessage, error) {
	message, err := s.clientStream.Receive()
	var refusal *connect.Error
	if errors.As(err, &refusal) && rpc.KindOfStatus(refusal) == core.NotLeader {
		return nil, &agent.NotLeaderError{Leader: refusal.Meta().Get(rpc.LeaderHeader)}
	}
	return message, rpc.FromStatus(err)
}
