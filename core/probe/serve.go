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

// The port may face anybody, so everything about a connection is bounded.
const (
	maxHeaderBytes = 8 << 10
	ioTimeout      = 2 * time.Second // for the request, and for the response
)

// silent drops what net/http would log of broken clients: the port faces anybody, and
// what they send wrong is none of the operator's business.
var silent = log.New(io.Discard, "", 0)

// Listen opens the probes' port. The key is the one that sets the address in the
// configuration; the error, of kind Unavailable, names both.
func Listen(ctx context.Context, key, address string) (net.Listener, error) {
	listener, err := lobby.Bind(ctx, address)
	if err != nil {
		return nil, core.Errorf(core.Unavailable, "listen on %s for probes: %w; set another address in %s, or switch it off there", address, err, key)
	}
	return listener, nil
}

// Serve answers on the listener until ctx is done, then closes it and returns nil. Any
// other end is an error. One request is served on a connection, as kubelets ask, and
// beyond a bound the oldest connection makes room for the newest: idle strangers cannot
// keep a kubelet out.
func (p *Probe) Serve(ctx context.Context, listener net.Listener) error {
	return serve(ctx, listener, p.Handler(), ioTimeout)
}

func serve(ctx context.Context, listener net.Listener, answers http.Handler, timeout time.Duration) error {
	server := &http.Server{
		Handler:        answers,
		ReadTimeout:    timeout,
		WriteTimeout:   timeout,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       silent,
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
