package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestPollsShareAConnectionAndStillNeedNewOnes(t *testing.T) {
	var blocked atomic.Bool
	var mu sync.Mutex
	used := map[net.Conn]bool{}
	open := func(peerName func(net.Conn) string) *Stream {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		s := New(Config{
			Listener: listener, PeerName: peerName, Timeout: time.Minute, Logger: hclog.NewNullLogger(),
			Admit: func(Purpose, Hello) Reply { return Reply{ServerID: "a#1"} }, OnReply: func(string, Reply) {},
			Dial: func(_ context.Context, address string) (net.Conn, error) {
				if blocked.Load() {
					return nil, syscall.ECONNREFUSED
				}
				return net.Dial("tcp", address)
			},
		})
		s.Start()
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	client, server := open(func(net.Conn) string { return "" }), open(func(conn net.Conn) string {
		mu.Lock()
		defer mu.Unlock()
		used[conn] = true
		return ""
	})
	poll := func(connections int, want error) {
		t.Helper()
		_, err := client.Poll(server.listener.Addr().String(), Hello{SenderID: "b#2"})
		mu.Lock()
		defer mu.Unlock()
		if len(used) != connections || !errors.Is(err, want) {
			t.Fatalf("%d connections and %v, want %d and %v", len(used), err, connections, want)
		}
	}
	poll(1, nil)
	poll(1, nil)
	server.Disconnect() // as an older version does after each reply
	poll(2, nil)
	blocked.Store(true)
	poll(2, syscall.ECONNREFUSED)
	blocked.Store(false)
	poll(3, nil)
}
