package proxy

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestLimitsArePerUser(t *testing.T) {
	p := New(Config{Node: "n1", Controllers: []string{"unix:" + filepath.Join(t.TempDir(), "none")}})
	p.limits = ratelimit.Limits{Rate: 1000, Requests: 1, Bytes: 10}
	busy, err := p.limiter.Begin("uid 7001 on node n1", p.limits, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer busy.End()
	handler := p.limited(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := p.RoundTrip(r)
		refuse(w, r, err)
	}))
	const list, forwarded = wireconnect.JobServiceListProcedure, "cannot reach a controller"
	for _, tc := range []struct {
		caller           peer
		path, body, want string
	}{
		{peer{uid: 7001}, list, "{}", "resource_exhausted"},
		{peer{uid: 7002}, list, "{}", forwarded},
		{peer{uid: 7002}, list, strings.Repeat(" ", 11), "resource_exhausted"},
		{peer{uid: 7002, excess: true}, list, "{}", "connection limit exceeded for uid 7002"},
		{peer{uid: 0}, list, strings.Repeat(" ", 11), forwarded},
		{peer{uid: 0}, wireconnect.AgentServiceConnectProcedure, "", "permission_denied"},
	} {
		tc.caller.name = func() string { return "ann" }
		ctx := context.WithValue(t.Context(), peerKey{}, &tc.caller)
		request := httptest.NewRequestWithContext(ctx, http.MethodPost, tc.path, strings.NewReader(tc.body))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		if handler.ServeHTTP(response, request); !strings.Contains(response.Body.String(), tc.want) {
			t.Errorf("uid %d sends %q to %s: got %s, want %q", tc.caller.uid, tc.body, tc.path, response.Body, tc.want)
		}
	}
}

func TestSilentConnectionsAreLimited(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	socket, err := localsock.Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	listener := peerListener{socket, &ratelimit.Quota{}, 1}
	dial := func() net.Conn {
		conn, err := localsock.Dial(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	var open []net.Conn
	for i := range 1 + spareConnections {
		dial()
		conn, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if p := conn.(*peer); p.excess != (i > 0) || int(p.uid) != os.Geteuid() {
			t.Errorf("connection %d: uid %d, excess %v", i, p.uid, p.excess)
		}
		open = append(open, conn)
	}
	next := make(chan net.Conn)
	go func() {
		conn, _ := listener.Accept()
		next <- conn
	}()
	if _, err := dial().Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("one connection too many: %v", err)
	}
	for _, conn := range open {
		_ = conn.Close()
	}
	dial()
	if conn := <-next; conn.(*peer).excess || conn.Close() != nil {
		t.Error("closed connections still count")
	}
}
