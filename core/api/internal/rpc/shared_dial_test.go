package rpc

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestConcurrentFirstRequestsWaitForOneDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 3
		dials, refuse := make(chan struct{}, requests), make(chan struct{})
		client := newHTTPClient(func(context.Context, string, string) (net.Conn, error) {
			dials <- struct{}{}
			<-refuse
			return nil, net.ErrClosed
		}, nil, Options{})
		client.Transport = newSharedDial(client.Transport.(*http.Transport))
		var all sync.WaitGroup
		for range requests {
			all.Go(func() {
				if _, err := client.Get("http://rowel.sock/"); err == nil {
					t.Error("a request succeeded without a connection")
				}
			})
		}
		synctest.Wait()
		if len(dials) != 1 {
			t.Errorf("%d dials, want 1", len(dials))
		}
		close(refuse)
		all.Wait() // a failed dial must release the others
	})
}

// The first request may be a wait for a job, so the others must not wait for its response.
func TestConcurrentFirstRequestsShareAConnection(t *testing.T) {
	const requests = 3
	path := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	var arrived, answered sync.WaitGroup
	arrived.Add(requests)
	var connections atomic.Int32
	server := &http.Server{
		Protocols: new(http.Protocols),
		Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			arrived.Done()
			arrived.Wait()
		}),
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			connections.Add(1)
			return ctx
		},
	}
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	e, err := newEndpoint("unix:"+path, Options{})
	if err != nil {
		t.Fatal(err)
	}
	e.client.Timeout = 30 * time.Second
	for range requests {
		answered.Go(func() {
			response, err := e.client.Get(e.baseURL)
			if err != nil {
				t.Error(err)
				return
			}
			_ = response.Body.Close()
		})
	}
	answered.Wait()
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}
