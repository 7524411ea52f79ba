package rpc

import (
	"context"
	"crypto/x509"
	"net/http"
	"strings"
	"sync"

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
	conns map[string]Link   // guarded by mu; by address
	own   *x509.Certificate // guarded by mu; the one that conns present
}

// To returns the connection to a controller. After the credentials, which may be nil, were read again it returns a new
// one, because a busy connection would otherwise present the old certificate indefinitely.
func (l *Links) To(address string, credentials *pki.Credentials) (_ Link, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if credentials != nil && credentials.Leaf() != l.own {
		l.closeIdle()
		l.own, l.Options.TLS = credentials.Leaf(), credentials.Client()
	}
	if l.conns == nil {
		l.conns = map[string]Link{}
	}
	conn := l.conns[address]
	if conn == nil {
		if conn, err = NewLink(address, l.Options); err == nil {
			l.conns[address] = conn
		}
	}
	return conn, err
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
