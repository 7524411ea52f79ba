package client

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// Client calls a cluster through any of its controllers. When the current one is unreachable or cannot serve a call,
// it fails over to the others in turn. It is safe for concurrent use.
type Client struct {
	endpoints    []opaqueEndpoint
	current      atomic.Uint32
	retryTimeout time.Duration // 0: the default
	attending    atomic.Int32  // jobs that Attend keeps; while there are any, calls retry without a limit

	fallback    *Client // see WithAgentFallback; nil: none
	useFallback atomic.Bool
}

// Remote reports whether any address uses TLS. Such a controller takes the owner of submitted jobs from the caller's
// certificate or token.
func (c *Client) Remote() bool {
	return slices.ContainsFunc(c.endpoints, opaqueEndpoint.TLS)
}

// endpoint is the connection to one controller, with its submission queue.
type endpoint struct {
	*rpc.LazyConn
	batcher *rpc.Batcher
}

func newEndpoint(address string, o rpc.Options) (*endpoint, error) {
	conn, err := rpc.NewLazyConn(address, o)
	if err != nil {
		return nil, err
	}
	return &endpoint{LazyConn: conn, batcher: &rpc.Batcher{Jobs: func() rpc.Submitter { return conn.JobService() }}}, nil
}

// opaqueEndpoint is an *endpoint. No field or method of Client may name that type: the compiler would instantiate
// Connect's generic types for every RPC again in each package that uses a Client.
type opaqueEndpoint interface {
	Address() string
	TLS() bool
	Close()
}

// New returns a client for the controllers at the given addresses, which it tries in order. An address is
// "host:port", "unix:/path", or "http://host:port" for plaintext regardless of the options. The client connects on
// first use.
func New(addresses []string, options ...Option) (*Client, error) {
	if len(addresses) == 0 {
		return nil, core.Errorf(core.Invalid, "no controller address specified")
	}
	o := rpc.Options{FastFailover: len(addresses) > 1}
	for _, option := range options {
		option(&o)
	}
	if o.Delegation.Prefix != "" { // a server has a connection for each user, and their pings would add up
		o.FastFailover = false
	}
	c := &Client{retryTimeout: o.RetryTimeout}
	for _, address := range addresses {
		e, err := newEndpoint(address, o)
		if err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, e)
	}
	if o.Fallback == "" {
		return c, nil
	}
	var err error
	if c.fallback, err = New([]string{o.Fallback}, WithRetryTimeout(o.RetryTimeout)); err != nil {
		return nil, err
	}
	c.useFallback.Store(!slices.ContainsFunc(addresses, mayWorkHere))
	return c, nil
}

// Close closes the client's idle connections. To end a call in progress, cancel its context.
func (c *Client) Close() {
	for _, e := range c.endpoints {
		e.Close()
	}
	if c.fallback != nil {
		c.fallback.Close()
	}
}
