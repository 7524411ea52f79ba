package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// Conn holds the generated clients for one controller. It is safe for concurrent use, and does not retry. Unlike a
// LazyConn, it calls AttachedJobService on the shared connection.
type Conn LazyConn

// NewConn returns a Conn that connects on first use. The address is "host:port", "unix:/path", or
// "http://host:port" for plaintext regardless of the options. Any other address gives an Invalid error.
func NewConn(address string, o Options) (*Conn, error) {
	c, err := NewLazyConn(address, o)
	if err != nil {
		return nil, err
	}
	c.AttachedJobService = lazily(wireconnect.NewAttachedJobServiceClient, c.endpoint, wireconnect.AttachedJobServiceName)
	return (*Conn)(c), nil
}

// Link is a *Conn without the types of its generated clients. Fields and methods of exported types must use it:
// a package that can reach those types compiles 1,500 of Connect's generic functions again.
type Link interface {
	Post(ctx context.Context, path string, header http.Header, body []byte) (*http.Response, error)
	RequiresTLS(ctx context.Context) bool
	Close()
}

// NewLink is [NewConn] for callers that keep a Link.
func NewLink(address string, o Options) (Link, error) {
	c, err := NewConn(address, o)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Address returns the address given to NewConn.
func (e *endpoint) Address() string { return e.address }

// TLS reports whether the connection is encrypted.
func (e *endpoint) TLS() bool { return strings.HasPrefix(e.baseURL, "https:") }

// Close closes the connection if it is idle.
func (e *endpoint) Close() { e.client.CloseIdleConnections() }

// Links keeps one connection to each controller.
type Links struct {
	Options Options // without TLS

	mu    sync.Mutex
	conns map[Peer]Link     // guarded by mu
	own   *x509.Certificate // guarded by mu; the one that conns present
}

// Peer is a controller at an address. Without a name, any controller there will do.
type Peer struct{ Name, Address string }

// To returns the connection to a controller. After the credentials, which may be nil, were read again it returns a new
// one, because a busy connection would otherwise present the old certificate indefinitely.
func (l *Links) To(peer Peer, credentials *pki.Credentials) (Link, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if credentials != nil && credentials.Leaf() != l.own {
		l.closeIdle()
		l.own, l.Options.TLS = credentials.Leaf(), credentials.Client()
	}
	if l.conns == nil {
		l.conns = map[Peer]Link{}
	}
	if conn := l.conns[peer]; conn != nil {
		return conn, nil
	}
	options := l.Options
	if options.TLS != nil && peer.Name != "" {
		options.TLS = expecting(peer.Name, options.TLS)
	}
	conn, err := NewLink(peer.Address, options)
	if err != nil {
		return nil, err
	}
	l.conns[peer] = conn
	return conn, nil
}

// expecting returns a configuration that refuses other controllers. Addresses can move to one, and a connection that is
// in use would stay there.
func expecting(name string, config *tls.Config) *tls.Config {
	config = config.Clone()
	verify := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		holder, err := pki.HolderOf(state.PeerCertificates[0])
		if err == nil && holder.Name != name {
			return WrongController(holder.Name)
		}
		return err
	}
	return config
}

// WrongController returns the error for a controller that answers in place of another.
func WrongController(name string) error {
	return core.Errorf(core.Unavailable, "the controller at this address is %.80q", name)
}

// Forget makes the next call of To connect again. Requests in progress go on.
func (l *Links) Forget(peer Peer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if conn := l.conns[peer]; conn != nil {
		conn.Close()
		delete(l.conns, peer)
	}
}

// Close closes the idle connections. A busy one closes by its idle timeout.
func (l *Links) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closeIdle()
}

func (l *Links) closeIdle() {
	for _, conn := range l.conns {
		conn.Close()
	}
	l.conns = nil
}
