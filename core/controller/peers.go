package controller

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/loglimit"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/pki"
)

// peers are the connections to other controllers in TLS, over which each has to be one.
type peers struct {
	credentials *pki.Credentials
	log         hclog.Logger
	refusals    loglimit.Refusals

	mu   sync.Mutex
	open map[*peerConn]bool // guarded by mu
}

func newPeers(credentials *pki.Credentials, log hclog.Logger) *peers {
	return &peers{credentials: credentials, log: log, open: map[*peerConn]bool{}}
}

// dial connects to another controller. The TLS handshake happens at the first write, so that the caller can tell a slow
// peer from an unreachable one.
func (p *peers) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := nameservice.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	config := p.credentials.Client()
	config.ServerName, _, _ = net.SplitHostPort(address) // valid, since it was dialled
	return p.keep(tls.Client(conn, config)), nil
}

// name returns the authenticated name of a connection's peer.
func (p *peers) name(conn net.Conn) string {
	holder, _ := pki.HolderOf(conn.(*peerConn).ConnectionState().PeerCertificates[0]) // what was verified has one
	return holder.Name
}

func (p *peers) keep(conn *tls.Conn) *peerConn {
	kept := &peerConn{Conn: conn, peers: p}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[kept] = true
	return kept
}

// recheckPeersEvery is how soon after new TLS files were read a connection to an untrusted peer is closed.
const recheckPeersEvery = time.Second

// run closes the connections of controllers whose certificate is revoked or whose CA is no longer trusted, until ctx
// is done. It ignores expiry: all certificates may expire on one day, and the cluster would stop.
func (p *peers) run(ctx context.Context) error {
	for retry.Tick(ctx, recheckPeersEvery) {
		p.closeUntrusted(p.credentials.Trust())
	}
	return nil
}

// established returns the connections whose handshake is complete. The state of any other would block.
func (p *peers) established() (open []*peerConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn := range p.open {
		if conn.used.Load() {
			open = append(open, conn)
		}
	}
	return open
}

func (p *peers) closeUntrusted(trust *pki.Trust) {
	for _, conn := range p.established() {
		shown := conn.ConnectionState().PeerCertificates
		if err := p.credentials.CheckRevoked(shown[0]); err != nil {
			p.log.Warn("closing connection to a controller", "addr", conn.RemoteAddr().String(), "error", err)
			_ = conn.Close()
		} else if conn.judged != trust && !trust.Signed(shown) {
			p.log.Warn("closing connection: the other controller's certificate is not signed by a trusted CA", "addr", conn.RemoteAddr().String())
			_ = conn.Close()
		}
		conn.judged = trust
	}
}

// logRefusal logs a refused peer, once a minute for each host and reason.
func (p *peers) logRefusal(address string, err error) {
	host, _, _ := net.SplitHostPort(address)
	if p.refusals.First(host + err.Error()) {
		p.log.Warn("refusing connection", "addr", address, "error", err)
	}
}

// peerListener takes connections of other controllers, which shake hands when they are first
// read from.
type peerListener struct {
	net.Listener
	peers  *peers
	config *tls.Config
}

// Accept waits for the next connection.
func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.peers.keep(tls.Server(conn, l.config)), nil
}

// peerConn is a connection with another controller.
type peerConn struct {
	*tls.Conn
	peers  *peers
	used   atomic.Bool // it has received data
	judged *pki.Trust  // by which its certificate was last checked; only run
}

// Read notes that the handshake is complete.
func (c *peerConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.used.Store(true)
	}
	return n, err
}

// Close ends the connection at once. A farewell, as TLS has it, could wait for a peer that
// hangs, and a controller whose core is dead has no time for that.
func (c *peerConn) Close() error {
	c.peers.mu.Lock()
	delete(c.peers.open, c)
	c.peers.mu.Unlock()
	return c.NetConn().Close()
}
