package rpc

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestErrorResponseThatIsCutOffHasAnUnknownOutcome(t *testing.T) {
	for _, status := range []int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound} {
		type connKey struct{}
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"code":`)
			_ = http.NewResponseController(w).Flush()
			_ = r.Context().Value(connKey{}).(*net.TCPConn).CloseWrite()
			<-r.Context().Done()
		}))
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
		server.Start()
		t.Cleanup(server.Close)
		conn, err := NewLazyConn(server.URL, Options{})
		if err != nil {
			t.Fatal(err)
		}
		ctx := WithKey(t.Context(), "key")
		_, err = conn.JobService().Cancel(ctx, connect.NewRequest(&wire.CancelRequest{}))
		if kind := core.KindOf(FromStatus(err)); kind != core.Unknown {
			t.Errorf("status %d: the error is %v, of kind %s", status, err, kind)
		}
	}
}
