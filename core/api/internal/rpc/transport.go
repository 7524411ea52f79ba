package rpc

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// MaxMessageBytes bounds one message in either direction: a script of 4 MiB, its
// environment and room to spare.
const MaxMessageBytes = 16 << 20

// MaxBatch is the most submissions in one SubmitEach request.
const MaxBatch = 256

const (
	dialTimeout      = 2 * time.Second
	handshakeTimeout = 5 * time.Second
	PingInterval     = 2 * time.Second // of silence on a connection
	PingTimeout      = 2 * time.Second

	// Of a client that can ask somebody else: a controller that stands still is not the leader for much longer.
	restlessPingAfter   = 400 * time.Millisecond
	restlessPingTimeout = 500 * time.Millisecond
)

// Options configure a client. TLS and Token apply to TCP addresses only.
type Options struct {
	TLS          *tls.Config   // nil means plaintext
	Token        string        // bearer token, sent only over TLS
	FastFailover bool          // another controller is available, so give up sooner on a silent one
	RetryTimeout time.Duration // used by package client; a Conn does not retry
}

// endpoint is one controller as a client reaches it.
type endpoint struct {
	address string // as given: "host:port" or "unix:/path"
	baseURL string
	token   string // to show there; empty: none
	open    bool   // TCP in the clear
	client  *http.Client
}

// newEndpoint accepts "host:port", "unix:/path/to/rowel.sock", and "http://host:port" for a
// controller that is spoken to in the clear whatever the manner.
func newEndpoint(address string, o Options) (*endpoint, error) {
	e := &endpoint{address: address}
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		e.baseURL = "http://rowel.sock"
		e.client = newHTTPClient(func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "unix", path)
		}, nil, o.FastFailover)
		return e, nil
	}
	host, plain := strings.CutPrefix(address, "http://")
	if plain {
		o.TLS = nil
	}
	if _, _, err := net.SplitHostPort(host); err != nil {
		return nil, core.Errorf(core.Invalid, "address %q is neither host:port nor unix:/path", address)
	}
	e.baseURL, e.open = "http://"+host, o.TLS == nil
	if o.TLS != nil {
		e.baseURL, e.token = "https://"+host, o.Token
	}
	e.client = newHTTPClient((&net.Dialer{Timeout: dialTimeout}).DialContext, o.TLS, o.FastFailover)
	return e, nil
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// newHTTPClient speaks HTTP/2 over one kept connection, and notices within four seconds, or one if
// it is restless, that the other end is gone without a word.
func newHTTPClient(dial dialer, secure *tls.Config, restless bool) *http.Client {
	pings := &http.HTTP2Config{SendPingTimeout: PingInterval, PingTimeout: PingTimeout}
	if restless {
		pings = &http.HTTP2Config{SendPingTimeout: restlessPingAfter, PingTimeout: restlessPingTimeout}
	}
	var protocols http.Protocols
	protocols.SetHTTP2(secure != nil)
	protocols.SetUnencryptedHTTP2(secure == nil)
	return &http.Client{Transport: &http.Transport{
		Protocols:       &protocols,
		DialContext:     dial,
		DialTLSContext:  dial.secured(secure),
		IdleConnTimeout: time.Minute,
		HTTP2:           pings,
	}}
}

// secured returns a dialler that also shakes hands. That the other end is not who it must be
// is an error of dialling: nothing was asked of it.
func (d dialer) secured(config *tls.Config) dialer {
	if config == nil {
		return nil
	}
	config = config.Clone()
	config.NextProtos = []string{"h2"}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		raw, err := d(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		conn := tls.Client(raw, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, &net.OpError{Op: "dial", Net: network, Addr: raw.RemoteAddr(), Err: err}
		}
		return conn, nil
	}
}
