package api

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// TestAgentsHearWhyTheirStreamIsRefused has an agent go on sending after the controller has ended its stream.
func TestAgentsHearWhyTheirStreamIsRefused(t *testing.T) {
	r := alone(t, true)
	r.agents.serve = func(dispatch.Stream) error { return core.Errorf(core.Conflict, "another machine has this name") }
	stream, err := AgentDialer()(t.Context(), r.address)
	for err == nil {
		err = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: "n1"}}}})
	}
	if !errors.Is(err, io.EOF) {
		t.Errorf("sending ended with %v, which hides that there is a reason", err)
	}
	if _, err := stream.Receive(); core.KindOf(err) != core.Conflict {
		t.Errorf("the reason is %v", err)
	}
}

func echoHello(stream dispatch.Stream) error {
	message, err := stream.Receive()
	if err != nil {
		return err
	}
	welcome := &wire.Welcome{Leader: message.GetHello().GetNode().GetName()}
	if err := stream.Send(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Welcome{Welcome: welcome}}); err != nil {
		return err
	}
	return core.Errorf(core.NotLeader, "leadership lost")
}

func TestAgentStreamsWorkOnEachListener(t *testing.T) {
	r := alone(t, true)
	r.agents.serve = echoHello
	for name, address := range map[string]string{"TCP": r.address, "Unix socket": "unix:" + r.socket} {
		t.Run(name, func(t *testing.T) {
			stream := valueOf(AgentDialer()(t.Context(), address))
			_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: "n1"}}}})
			if message, err := stream.Receive(); message.GetWelcome().GetLeader() != "n1" {
				t.Errorf("received %v, %v", message, err)
			}
			if _, err := stream.Receive(); !errors.As(err, new(*agent.NotLeaderError)) {
				t.Errorf("the stream ended with %v", err)
			}
		})
	}
}

func TestFollowerHoldsAnAgentUntilTheElectionEnds(t *testing.T) {
	r := alone(t, true)
	elected := make(chan struct{})
	close(elected)
	answers := []Leader{{Changed: elected}, {Name: "ctl-2", Changed: elected}, {Name: "ctl-2", APIAddress: "ctl-2:6817"}}
	var asked atomic.Int32
	service := agentService{&Server{config: r.server.config}}
	service.server.config.Leader = func() Leader { return answers[asked.Add(1)-1] }
	var refusal *connect.Error
	if err := service.redirect(t.Context()); !errors.As(err, &refusal) || refusal.Meta().Get(rpc.LeaderHeader) != "ctl-2:6817" {
		t.Errorf("after %d looks: %v", asked.Load(), err)
	}

	r.leader.Store(&answers[2])
	r.leads.Store(false)
	stream, err := AgentDialer()(t.Context(), r.address)
	if err == nil {
		_, err = stream.Receive()
	}
	if redirect := new(agent.NotLeaderError); !errors.As(err, &redirect) || redirect.Leader != "ctl-2:6817" {
		t.Errorf("the agent was told %v", err)
	}
}

func TestDroppedHandshakeMeansOverload(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Read(make([]byte, 1))
			_ = conn.Close()
		}
	}()
	stream, err := AgentDialer(apiclient.WithTLS(new(pki.Trust).Client(nil)))(t.Context(), listener.Addr().String())
	if err == nil {
		_, err = stream.Receive()
	}
	if core.KindOf(err) != core.Exhausted {
		t.Errorf("got %v", err)
	}
}

func TestAgentBehindAProxyThatDropsTheUpgradeHearsTheRemedy(t *testing.T) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	stream := valueOf(AgentDialer()(t.Context(), proxy.Listener.Addr().String()))
	if _, err := stream.Receive(); err == nil || !strings.Contains(err.Error(), "a proxy must pass the header Upgrade") {
		t.Errorf("got %v", err)
	}
	coded(t, "an agent that asks for none", agentService{}.Connect(t.Context(), nil), "agent_upgrade_missing")
}
