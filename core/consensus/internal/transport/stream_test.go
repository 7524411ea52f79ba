package transport

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/lobby/lobbytest"
)

// raft logs any read error except io.EOF, and a shutdown should log none.
func TestLocalCloseReadsAsEOF(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := &Stream{ctx: ctx, conns: make(map[net.Conn]struct{})}
	raw, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	conn, _ := s.track(raw)
	ended := make(chan error, 1)
	go func() {
		_, err := conn.Read(make([]byte, 1))
		ended <- err
	}()
	_ = conn.Close()
	if err := <-ended; err != io.EOF { //nolint:errorlint // raft compares so
		t.Errorf("reading ends with %v, want io.EOF", err)
	}
}

func TestSlowClientsDoNotBlockPeers(t *testing.T) {
	var asks bytes.Buffer
	if err := writeFrame(&asks, PurposeIdentity, Hello{SenderID: "b#2"}); err != nil {
		t.Fatal(err)
	}
	lobbytest.EndSlowClients(t, lobbytest.Port{
		Serve: func(ctx context.Context, listener net.Listener) error {
			s := New(Config{
				Listener: listener, PeerName: func(net.Conn) string { return "" },
				Timeout: 3 * time.Second, Logger: hclog.NewNullLogger(),
				Admit:     func(Purpose, Hello) Reply { return Reply{ServerID: "a#1", Address: "here"} },
				OnFailure: func(error) {},
			})
			s.Start()
			<-ctx.Done()
			return s.Close()
		},
		Asks: asks.String(), Says: `"server_id":"a#1"`, Within: 5 * time.Second,
	})
}

// raft blocks until each reply is written.
func TestWriteToStalledPeerTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer there.Close()
		if _, err := (inboundConn{here, &Stream{cfg: Config{Timeout: time.Second}}}).Write([]byte("answer")); !os.IsTimeout(err) {
			t.Errorf("writing ends with %v, want a timeout", err)
		}
	})
}
