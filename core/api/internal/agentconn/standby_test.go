package agentconn

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// standBy returns a follower's end of a standby connection in a cluster of 1,000 nodes, and the agent's once it is invited.
func standBy(t *testing.T, ctx context.Context, followers func() string) (*Server, chan *Client) {
	near, far := net.Pipe()
	invited := make(chan *Client, 1)
	go func() {
		request, _ := http.NewRequest(http.MethodPost, "http://controller/Connect", nil)
		request.Header.Set(StandbyHeader, "true")
		client, _ := Upgrade(ctx, near, request)
		invited <- client
	}()
	in := bufio.NewReader(far)
	request, err := http.ReadRequest(in)
	if err != nil || request.Header.Get(paddingHeader) != "" {
		t.Fatalf("the request is padded or invalid: %v", err)
	}
	server, err := Accept(hijacker{conn: far, in: in}, request, func() int { return 1000 }, followers)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.End(nil) })
	return server, invited
}

func TestStandbyConnectionIsSilentUntilTheInvitation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, invited := standBy(t, t.Context(), func() string { return "" })
		if err := server.Send(new(wire.ControllerMessage)); err == nil {
			t.Error("a message was sent before the invitation")
		}
		time.Sleep(24 * time.Hour)
		if len(invited) > 0 {
			t.Fatal("the upgrade has ended")
		}
		server.Start()
		server.Start() // a second keepalive would block
		client := <-invited
		go func() { _ = client.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{}}}) }()
		if err := server.AwaitAgent(); err != nil {
			t.Fatal(err)
		}
		if message, err := server.Receive(); message.GetHello() == nil {
			t.Errorf("got %v, %v", message, err)
		}
	})
}

func TestEndedStandbyConnectionBringsNoInvitation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, invited := standBy(t, t.Context(), func() string { return "" })
		server.Abort()
		if server.AwaitAgent() == nil {
			t.Error("the agent seems to have answered")
		}
		server.End(net.ErrClosed)
		server.Start()
		if client := <-invited; client != nil {
			t.Error("the agent was invited")
		}
	})
}

func TestFollowersComeWithTheFirstMessageAndEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var followers atomic.Value
		followers.Store("a:1 b:2")
		standing, leave := context.WithCancel(t.Context())
		server, invited := standBy(t, standing, func() string { return followers.Load().(string) })
		server.Start()
		client := <-invited
		client.Bind(t.Context())
		leave()

		told := make(chan string, 10)
		client.OnStandbys = func(s Standbys) { told <- fmt.Sprint(s.Addresses, s.Within) }
		go func() {
			for _, err := client.Receive(); err == nil; _, err = client.Receive() {
				told <- "message"
			}
		}()
		go func() { _, _ = server.Receive() }() // takes the echoes of keepalives
		expect := func(when string, want ...string) {
			t.Helper()
			time.Sleep(time.Minute)
			var got []string
			for len(told) > 0 {
				got = append(got, <-told)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", when, got, want)
			}
		}
		expect("before the welcome")
		_ = server.Send(new(wire.ControllerMessage))
		_ = server.Send(new(wire.ControllerMessage))
		expect("with the welcome", "[a:1 b:2] 5s", "message", "message")
		followers.Store("")
		expect("after a change", "[] 5s")
	})
}
