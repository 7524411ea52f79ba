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

// connection is what a connection itself tells of its other end.
type connection struct {
	credentials *unix.Ucred // of a Unix socket's other end, by the kernel's word
	secure      *tls.Conn   // nil: in the clear
	address     string      // of the other end
	preAuth     *lobby.Guest

	authenticated atomic.Bool // it has been let in

	admitting sync.Mutex // held by the request that may let it in
	release   func()     // frees its file descriptor's place; set before it is let in

	refused atomic.Bool                      // its certificate was denied
	checked atomic.Pointer[certificateCheck] // on its certificate; nil: none yet
}

// certificateCheck is what a certificate was worth to those who judged it.
type certificateCheck struct {
	trust  *pki.Trust
	holder pki.Holder // no role: none was shown
	until  time.Time
	chain  []*x509.Certificate // as presented, valid or not
	cert   core.Certificate    // describes chain[0]
	err    error
}

type connectionKey struct{}

// withConnection notes who is at the other end. It is an http.Server.ConnContext.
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

// markAuthenticated lets the connection stay: somebody who is known has used it. closed is called once when
// it ends.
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

// ofController reports whether the other end has been proven to be a controller, whoever it
// speaks for.
func (c *connection) ofController() bool {
	if c == nil {
		return false
	}
	checked := c.checked.Load()
	return checked != nil && checked.err == nil && checked.holder.Role == pki.Controller
}

// from returns the machine at the other end.
func (c *connection) from() string {
	host, _, err := net.SplitHostPort(c.address)
	if err != nil {
		return c.address
	}
	return host
}

// verifyCertificate returns whom the other end's certificate names, no role if it has shown none. It is
// judged again when other authorities count than before. One that has expired since it was shown is
// no denial: its holder may have the next one already, and shows it on another connection.
func (c *connection) verifyCertificate(trust *pki.Trust) (pki.Holder, error) {
	checked := c.checked.Load()
	if checked != nil && checked.trust != trust && c.expired() && len(checked.chain) > 0 && trust.Signed(checked.chain) {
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

// expired reports whether the other end has shown a certificate whose time is over.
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
