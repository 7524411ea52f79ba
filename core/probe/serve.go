package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/lobby"
)

// The port is unauthenticated, so each connection is limited in size and time.
const (
	maxHeaderBytes = 8 << 10
	ioTimeout      = 2 * time.Second // for the request, and for the response
)

// discardLog drops net/http's messages about malformed requests, with which any client could fill the log.
var discardLog = log.New(io.Discard, "", 0)

// Listen opens the probes' port. key is the configuration key that sets the address. An error has the kind Unavailable,
// and names both.
func Listen(ctx context.Context, key, address string) (net.Listener, error) {
	listener, err := lobby.Bind(ctx, address)
	if err != nil {
		return nil, core.Errorf(core.Unavailable,
			"listen on %s for probes: %w; set another address in %s, or switch it off there", address, err, key)
	}
	return listener, nil
}

// Serve serves the probes until ctx is done, and then closes the listener and returns nil. Any other end is an error.
//
// Each connection serves one request. At the connection limit, the oldest connection is closed for the newest, so that
// idle clients cannot lock out a kubelet.
func (p *Probe) Serve(ctx context.Context, listener net.Listener) error {
	return serve(ctx, listener, p.Handler(), ioTimeout)
}

func serve(ctx context.Context, listener net.Listener, answers http.Handler, timeout time.Duration) error {
	server := &http.Server{
		Handler:        answers,
		ReadTimeout:    timeout,
		WriteTimeout:   timeout,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       discardLog,
	}
	server.SetKeepAlivesEnabled(false)
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	err := server.Serve(lobby.New(listener, fdlimit.Read().Probes))
	if ctx.Err() != nil && errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve probes on %s: %w", listener.Addr(), err)
}
