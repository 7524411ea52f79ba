package agentconn

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/wire"
)

type hijacker struct {
	http.ResponseWriter
	conn net.Conn
	in   *bufio.Reader
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(h.in, nil), nil
}

// dial upgrades a connection whose other end is given to answer.
func dial(t *testing.T, answer func(hijacker)) (*Client, error) {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	go func() {
		in := bufio.NewReader(far)
		if request, err := http.ReadRequest(in); err != nil || !Requested(request) {
			t.Errorf("request %v: %v", request, err)
		}
		answer(hijacker{conn: far, in: in})
	}()
	request, _ := http.NewRequest(http.MethodPost, "http://controller/Connect", nil)
	return Upgrade(t.Context(), near, request)
}

func connect(t *testing.T, nodes func() int) (*Client, *Server) {
	accepted := make(chan *Server)
	client, err := dial(t, func(w hijacker) {
		server, err := Accept(w, new(http.Request), nodes, func() string { return "" })
		if err != nil {
			t.Error(err)
		}
		server.Start()
		accepted <- server
	})
	if err != nil {
		t.Fatal(err)
	}
	server := <-accepted
	t.Cleanup(func() { server.End(nil) })
	return client, server
}

func oneNode() int { return 1 }

func TestMessagesAndTheEndArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t, oneNode)
		up := &wire.AgentMessage{Kind: &wire.AgentMessage_Output{Output: &wire.OutputChunk{Data: make([]byte, 1<<20)}}}
		down := &wire.ControllerMessage{Kind: &wire.ControllerMessage_Welcome{Welcome: &wire.Welcome{Leader: "c1"}}}
		go func() {
			if got, err := server.Receive(); !proto.Equal(got, up) {
				t.Errorf("the controller received another message: %v", err)
			}
			server.End(errors.Join(server.Send(down), core.Errorf(core.Conflict, "duplicate node name")))
		}()
		if err := client.Send(up); err != nil {
			t.Fatal(err)
		}
		if got, err := client.Receive(); !proto.Equal(got, down) {
			t.Errorf("the agent received %v, %v", got, err)
		}
		if _, err := client.Receive(); core.KindOf(err) != core.Conflict || err.Error() != "duplicate node name" {
			t.Errorf("the stream ended with %v", err)
		}
		if synctest.Wait(); !errors.Is(client.Send(up), io.EOF) {
			t.Error("sending after the end does not return io.EOF")
		}
	})
}

func TestKeepalivesHoldAnIdleStreamAndTheirEndIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		client, server := connect(t, func() int { return 100 * int(time.Since(began)/time.Second) }) // the cluster grows
		time.AfterFunc(time.Hour, func() {                                                           // the controller hangs
			server.mu.Lock()
			defer server.mu.Unlock()
			server.broken = true
		})
		_, err := client.Receive()
		late := time.Since(began) - time.Hour
		if core.KindOf(err) != core.Unavailable || late < maxKeepalive || late > 2*maxKeepalive+secondChance {
			t.Errorf("%v after the last keepalive was due: %v", late, err)
		}
	})
}

func TestKeepaliveIntervalGrowsWithTheCluster(t *testing.T) {
	for nodes, want := range map[int]time.Duration{0: 2, 4000: 2, 10_000: 5, 100_000: 15} {
		if got := KeepaliveInterval(nodes); got != want*time.Second {
			t.Errorf("%d nodes: %v", nodes, got)
		}
	}
}

func TestAbortEndsASendThatIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, server := connect(t, oneNode)
		time.AfterFunc(minKeepalive/2, server.Abort)
		if err := server.Send(&wire.ControllerMessage{}); err == nil {
			t.Error("the message was sent")
		}
	})
}

func TestResponsesOtherThanAnUpgrade(t *testing.T) {
	const body = "\r\n\r\n" + `{"code":"failed_precondition","message":"not the leader"}`
	for head, want := range map[string]string{
		"505 HTTP Version Not Supported":                                        ErrUnsupported.Error(),
		"101 Switching Protocols\r\nUpgrade: websocket":                         ErrUnsupported.Error(),
		"400 Bad Request\r\n" + rpc.KindHeader + ": not-a-kind":                 ErrUnsupported.Error(),
		"400 Bad Request\r\n" + rpc.KindHeader + ": " + core.NotLeader.String(): "not the leader",
	} {
		_, err := dial(t, func(w hijacker) { _, _ = io.WriteString(w.conn, "HTTP/1.1 "+head+body) })
		if err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", head, err, want)
		}
	}
}

func TestUnknownFramesAreSkippedAndLargeOnesRefused(t *testing.T) {
	input := append(append(encodeFrame(99, []byte("new")), encodeFrame(messageFrame, nil)...), messageFrame, 0xff, 0, 0, 0)
	server := &Server{in: bufio.NewReader(bytes.NewReader(input))}
	if _, err := server.Receive(); err != nil {
		t.Error(err)
	}
	if _, err := server.Receive(); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("a frame of 4 GB: %v", err)
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(append(encodeKeepalive(time.Second, false), encodeEnding(io.EOF)...))
	f.Add(encodeKeepalive(time.Second, true))
	f.Add(encodeFrame(messageFrame, []byte{0x0a, 0}))
	f.Add(encodeFrame(keepaliveFrame, nil))
	f.Add([]byte{endFrame, 0, 0, 0, 9, '{'})
	f.Fuzz(func(t *testing.T, input []byte) {
		closed, _ := net.Pipe()
		_ = closed.Close()
		client := &Client{conn: closed, in: bufio.NewReader(bytes.NewReader(input))}
		server := &Server{in: bufio.NewReader(bytes.NewReader(input))}
		var clientErr, serverErr error
		for range len(input)/headerBytes + 1 {
			if clientErr == nil {
				_, clientErr = client.Receive()
			}
			if serverErr == nil {
				_, serverErr = server.Receive()
			}
		}
		if clientErr == nil || serverErr == nil {
			t.Error("more messages than the input can hold")
		}
	})
}

func TestElectionWaitGrowsWithTheCluster(t *testing.T) {
	for nodes, want := range map[int]time.Duration{3: 2 * time.Second, 6000: 6 * time.Second, 100_000: 15 * time.Second} {
		var c Client
		c.keepalive(encodeKeepalive(KeepaliveInterval(nodes), false)[headerBytes:])
		if got := c.ElectionWait(); got != want {
			t.Errorf("%d nodes: %v, want %v", nodes, got, want)
		}
	}
}
