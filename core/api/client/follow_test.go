package client

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// breakingLogs sends "one", breaks off once the client has that, and then sends the rest.
type breakingLogs struct {
	wireconnect.UnimplementedJobServiceHandler
	received chan struct{}
	breakOff func()
}

func (b *breakingLogs) Logs(_ context.Context, r *connect.Request[wire.LogsRequest], stream *connect.ServerStream[wire.LogsResponse]) error {
	if offset := r.Msg.GetStdoutOffset(); offset > 0 {
		return stream.Send(&wire.LogsResponse{Data: []byte(" two"), Offset: offset})
	}
	err := stream.Send(&wire.LogsResponse{Data: []byte("one")})
	<-b.received
	b.breakOff()
	return err
}

func TestLogsResumeAfterABrokenStream(t *testing.T) {
	var conn atomic.Pointer[net.TCPConn]
	for name, breakOff := range map[string]func(){
		"reset stream, as of a reader that was paused": func() { panic(http.ErrAbortHandler) },
		"reset connection": func() { _, _ = conn.Load().SetLinger(0), conn.Load().Close() },
	} {
		logs := &breakingLogs{received: make(chan struct{}, 2), breakOff: breakOff}
		_, handler := wireconnect.NewJobServiceHandler(logs)
		server := httptest.NewUnstartedServer(handler)
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Config.ConnState = func(c net.Conn, _ http.ConnState) { conn.Store(c.(*net.TCPConn)) }
		server.Start()
		client, err := New([]string{server.Listener.Addr().String()})
		if err != nil {
			t.Fatal(err)
		}
		var got string
		err = client.Logs(t.Context(), core.JobRef{ID: 1}, wire.OutputStream_OUTPUT_STREAM_STDOUT, true, func(_ wire.OutputStream, data []byte) error {
			got += string(data)
			logs.received <- struct{}{}
			return nil
		})
		if got != "one two" || err != nil {
			t.Errorf("%s: got %q (%v), want all", name, got, err)
		}
		client.Close()
		server.Close()
	}
}
