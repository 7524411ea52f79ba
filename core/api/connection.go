package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/pki"
)

// connection holds what a connection itself proves about its peer. The requests of one connection share it
// concurrently.
type connection struct {
	credentials *unix.Ucred // the peer credentials of a Unix socket
	secure      *tls.Conn   // nil without TLS
	address     string      // of the other end
	preAuth     *lobby.Guest

	authenticated atomic.Bool // it has left the pre-authentication limit

	admitting sync.Mutex // held by the request that may mark it as authenticated
	release   func()     // frees its share of file descriptors; set before it is marked

	refused atomic.Bool                      // its certificate was denied
	checked atomic.Pointer[certificateCheck] // the last verification of its certificate, or nil
}

// certificateCheck is the result of verifying a peer's certificate against one set of trusted CAs.
type certificateCheck struct {
	trust  *pki.Trust
	holder pki.Holder // without a role if the peer presented none
	until  time.Time
	chain  []*x509.Certificate // as presented, valid or not
	cert   core.Certificate    // describes chain[0]
	err    error
}

type connectionKey struct{}

// withConnection adds a connection to the context of its requests. It is an http.Server.ConnContext.
func withConnection(ctx context.Context, conn net.Conn) context.Context {
	c := &connection{address: conn.RemoteAddr().String(), release: func() {}}
	if c.secure, _ = conn.(*tls.Conn); c.secure != nil {
		conn = c.secure.NetConn()
	}
	if c.preAuth, _ = conn.(*lobby.Guest); c.preAuth != nil {
		conn = c.preAuth.Conn
	}
	c.credentials = credentialsOf(conn)
	return context.WithValue(ctx, connectionKey{}, c)
}

// markAuthenticated takes the connection out of the pre-authentication limit. closed is called once when it ends.
func (c *connection) markAuthenticated(closed func()) {
	if c != nil && c.preAuth != nil && c.authenticated.CompareAndSwap(false, true) {
		c.preAuth.LetIn(func() {
			if closed != nil {
				closed()
			}
			c.release()
		})
	} else if closed != nil {
		closed() // two requests came at once, and the other one counts
	}
}

// ofController reports whether the peer has a controller's certificate, also if it forwards a user's request.
func (c *connection) ofController() bool {
	if c == nil {
		return false
	}
	checked := c.checked.Load()
	return checked != nil && checked.err == nil && checked.holder.Role == pki.Controller
}

// from returns the peer's host.
func (c *connection) from() string {
	host, _, err := net.SplitHostPort(c.address)
	if err != nil {
		return c.address
	}
	return host
}

// verifyCertificate returns the holder of the peer's certificate, without a role if there is none. It verifies again
// when the trusted CAs have changed. Expiry since the handshake is no denial: the holder may already have a renewed
// certificate, and presents it on a new connection.
func (c *connection) verifyCertificate(trust *pki.Trust) (pki.Holder, error) {
	checked := c.checked.Load()
	trustChanged := checked != nil && checked.trust != trust
	if trustChanged && c.expired() && len(checked.chain) > 0 && trust.Signed(checked.chain) {
		kept := *checked // verifying it again would turn its expiry into a denial
		kept.trust = trust
		checked = &kept
		c.checked.Store(checked)
	}
	if checked == nil || checked.trust != trust {
		checked = &certificateCheck{trust: trust}
		if shown := c.secure.ConnectionState().PeerCertificates; len(shown) > 0 {
			checked.until, checked.chain, checked.cert = shown[0].NotAfter, shown, pki.Describe(shown[0])
			checked.holder, checked.err = trust.Verify(shown, x509.ExtKeyUsageClientAuth)
		}
		c.checked.Store(checked)
	}
	if c.expired() {
		return pki.Holder{}, core.Refuse(core.Unavailable, "certificate_expired", checked.holder)
	}
	return checked.holder, checked.err
}

// expired reports whether the peer's certificate has expired since the handshake.
func (c *connection) expired() bool {
	if c == nil {
		return false
	}
	checked := c.checked.Load()
	return checked != nil && checked.err == nil && checked.holder.Role != "" && time.Now().After(checked.until)
}

func credentialsOf(conn net.Conn) *unix.Ucred {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return nil
	}
	credentials, err := localsock.Peer(socket)
	if err != nil {
		return nil
	}
	return credentials
}
