package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync/atomic"
)

// RequiresTLS reports whether the last request failed because it was sent in plaintext to a TLS port. A TLS server
// closes such a connection without a reply, so after that RequiresTLS connects again to look for a handshake.
func (e *endpoint) RequiresTLS(ctx context.Context) bool {
	if !e.hungUp.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	answered := errors.New("the server speaks TLS")
	probe := &tls.Config{
		InsecureSkipVerify: true, // the handshake is always aborted
		VerifyConnection:   func(tls.ConnectionState) error { return answered },
	}
	_, err := e.dial.withTLS(probe, "h2", handshakeTimeout)(ctx, "tcp", strings.TrimPrefix(e.baseURL, "http://"))
	return errors.Is(err, answered)
}

// watchHangUp returns a dialer that records whether the server closed the newest connection before sending anything.
func (d dialer) watchHangUp(hungUp *atomic.Bool) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := d(ctx, network, address)
		if err != nil {
			hungUp.Store(false)
			return nil, err
		}
		return &watchedConn{Conn: conn, hungUp: hungUp}, nil
	}
}

type watchedConn struct {
	net.Conn
	hungUp   *atomic.Bool
	answered atomic.Bool
}

// Read implements net.Conn.
func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.answered.Swap(true) {
		c.hungUp.Store(false)
	}
	c.note(err)
	return n, err
}

// Write implements net.Conn.
func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.note(err)
	return n, err
}

func (c *watchedConn) note(err error) {
	if err != nil && !c.answered.Load() && !errors.Is(err, net.ErrClosed) {
		c.hungUp.Store(true)
	}
}
