package rpc

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/pki"
)

// MaxMessageBytes bounds one message in either direction: a script of 4 MiB, its
// environment and room to spare.
const MaxMessageBytes = 16 << 20

// MaxBatch is the most submissions in one SubmitEach request.
const MaxBatch = 256

// HTTP/2 keepalive of clients and servers.
const (
	PingInterval = 2 * time.Second // silence before a ping is sent
	PingTimeout  = 2 * time.Second
)

const (
	dialTimeout      = 2 * time.Second
	handshakeTimeout = 5 * time.Second

	// With Options.FastFailover. A leader that is silent for this long is about to be replaced.
	fastPingInterval = 400 * time.Millisecond
	fastPingTimeout  = 500 * time.Millisecond
)

// Options configure a client. TLS and Token apply to TCP addresses only.
type Options struct {
	TLS          *tls.Config   // nil means plaintext
	Token        string        // bearer token, sent only over TLS
	PinnedTLS    bool          // if TLS is nil, use TLS with the CA whose fingerprint is in Token
	FastFailover bool          // another controller is available, so give up sooner on a silent one
	RetryTimeout time.Duration // used by package client; a Conn does not retry
	Fallback     string        // used by package client: the address to use if the others are of no use on this machine

	ReceiveWindow int // unread bytes of one response; 0 means net/http's default

	// LeastTimeout raises the timeouts of connecting, the TLS handshake and pings, for a peer that is known to be slow.
	LeastTimeout time.Duration

	Delegation Delegation
}

// endpoint is the HTTP client for one controller.
type endpoint struct {
	address string // as given: "host:port" or "unix:/path"
	baseURL string
	token   string      // sent with every request, unless empty
	hungUp  atomic.Bool // see RequiresTLS
	client  *http.Client
	dial    dialer      // below TLS
	tls     *tls.Config // nil: plaintext

	delegated http.Header // see Delegation

	credentials *credentials // of the generated clients
}

// newEndpoint parses an address; see NewConn.
func newEndpoint(address string, o Options) (*endpoint, error) {
	e := &endpoint{address: address, delegated: o.Delegation.header()}
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		e.baseURL = "http://rowel.sock" + o.Delegation.Prefix
		e.dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return DialUnix(ctx, path) }
		e.client = newHTTPClient(e.dial, nil, o)
		e.client.Transport = newSharedDial(e.client.Transport.(*http.Transport))
		return e, nil
	}
	host, plain := strings.CutPrefix(address, "http://")
	if plain {
		o.TLS = nil
	} else if o.TLS == nil && o.PinnedTLS {
		token, err := ParseToken(o.Token)
		if err != nil {
			return nil, core.Errorf(core.Invalid,
				`invalid token: use one from "rowel token create", or configure TLS with the cluster's CA`)
		}
		o.TLS = (&pki.Trust{Pin: token.Pin}).Client(nil)
	}
	if _, _, err := net.SplitHostPort(host); err != nil {
		return nil, core.Errorf(core.Invalid, "invalid address %q: use host:port or unix:/path", address)
	}
	if o.TLS == nil && o.Delegation.Secret {
		return nil, core.Errorf(core.Denied, "invalid token for %s without TLS: if the cluster uses TLS, this server needs its CA", address)
	}
	dial := dialer((&nameservice.Dialer{Dialer: net.Dialer{Timeout: max(dialTimeout, o.LeastTimeout)}}).DialContext)
	if e.dial, e.tls = dial, o.TLS; o.TLS != nil {
		e.baseURL, e.token = "https://"+host, o.Token
	} else {
		e.baseURL, dial = "http://"+host, dial.watchHangUp(&e.hungUp)
	}
	e.baseURL += o.Delegation.Prefix
	e.client = newHTTPClient(dial, o.TLS, o)
	return e, nil
}

// DialUnix connects to a Unix socket. On Linux the path may be longer than a socket address.
func DialUnix(ctx context.Context, path string) (net.Conn, error) {
	const maxAddress = 107
	if len(path) > maxAddress {
		if dir, err := os.Open(filepath.Dir(path)); err == nil {
			defer dir.Close()
			path = fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path))
		}
	}
	return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "unix", path)
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// newHTTPClient returns an HTTP/2 client with one persistent connection. It detects a silent peer within four
// seconds, or within one with FastFailover.
func newHTTPClient(dial dialer, tlsConfig *tls.Config, o Options) *http.Client {
	pings := &http.HTTP2Config{SendPingTimeout: PingInterval, PingTimeout: max(PingTimeout, o.LeastTimeout)}
	if o.FastFailover {
		pings = &http.HTTP2Config{SendPingTimeout: fastPingInterval, PingTimeout: fastPingTimeout}
	}
	pings.MaxReceiveBufferPerStream = o.ReceiveWindow
	var protocols http.Protocols
	protocols.SetHTTP2(tlsConfig != nil)
	protocols.SetUnencryptedHTTP2(tlsConfig == nil)
	return &http.Client{Transport: &http.Transport{
		Protocols:       &protocols,
		DialContext:     dial,
		DialTLSContext:  dial.withTLS(tlsConfig, "h2", max(handshakeTimeout, o.LeastTimeout)),
		IdleConnTimeout: time.Minute,
		HTTP2:           pings,
	}}
}

// withTLS returns a dialer that also performs the TLS handshake. A failed handshake counts as a dial error, because
// no request was sent.
func (d dialer) withTLS(config *tls.Config, protocol string, timeout time.Duration) dialer {
	if config == nil {
		return nil
	}
	config = config.Clone()
	config.NextProtos = []string{protocol}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		raw, err := d(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn := tls.Client(raw, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, &net.OpError{Op: "dial", Net: network, Addr: raw.RemoteAddr(), Err: err}
		}
		return conn, nil
	}
}
