package api

import (
	"context"
	"fmt"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/wire"
)

// scriptedAgent is a stream on which one message or error arrives.
type scriptedAgent struct {
	dispatch.Stream
	message *wire.AgentMessage
	err     error
}

func (s scriptedAgent) Receive() (*wire.AgentMessage, error) { return s.message, s.err }

func TestAgentMessagesMayNameOnlyTheCertifiedNode(t *testing.T) {
	hello := func(node string) *wire.AgentMessage {
		return &wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: node}}}}
	}
	for name, c := range map[string]struct {
		stream scriptedAgent
		want   core.Code
	}{
		"its own hello":   {scriptedAgent{message: hello("n1")}, ""},
		"another's hello": {scriptedAgent{message: hello("n2")}, "agent_certificate_mismatch"},
		"a heartbeat":     {scriptedAgent{message: &wire.AgentMessage{}}, ""},
		"a broken stream": {scriptedAgent{message: hello("n2"), err: errInjected}, injected},
	} {
		arrived := false
		coded(t, name, errOf(serverStream{Stream: c.stream, node: "n1", arrived: func() { arrived = true }}.Receive()), c.want)
		same(t, name+" counts as an arrival", arrived, c.stream.err == nil)
	}
}

func TestAbortCutsAStream(t *testing.T) {
	cut := false
	serverStream{abort: func() { cut = true }}.Abort()
	same(t, "cut", cut, true)
}

func TestAgentWaitsOnlyUntilAnotherLeaderHasAnAddress(t *testing.T) {
	for leader, want := range map[Leader]time.Duration{
		{Self: true}: 0, {Name: "ctl-2", APIAddress: "ctl-2:1"}: 0, {Name: "ctl-2"}: electionWait,
		{Name: "ctl-1", APIAddress: "ctl-1:1"}: electionWait,
	} {
		synctest.Test(t, func(t *testing.T) {
			f, began := newFixture(t), time.Now()
			f.config.Leader = func() Leader { return leader }
			agentService{f.server}.awaitElection(t.Context())
			same(t, fmt.Sprint(leader), time.Since(began), want)
		})
	}
}

func TestUpgradeOfAnAgentEndsIfTheServerIsNotServing(t *testing.T) {
	f := newFixture(t)
	f.config.Insecure = true
	server := httptest.NewUnstartedServer(f.handler())
	server.Config.ConnContext = withConnection
	server.Start()
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream := valueOf(AgentDialer()(ctx, server.Listener.Addr().String()))
	ofKind(t, "the stream", errOf(stream.Receive()), core.Unavailable)
}
