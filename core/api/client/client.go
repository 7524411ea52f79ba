package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// DefaultRetryTimeout is how long a call retries by default while no controller can serve it. It is long enough for a
// leader election.
const DefaultRetryTimeout = 15 * time.Second

// maxRetryDelay limits the wait between two rounds over all controllers. An election takes about a second, and a
// longer delay would add noticeably to it.
const maxRetryDelay = 150 * time.Millisecond

// Client calls a cluster through any of its controllers. When the current one is unreachable or cannot serve a call,
// it fails over to the others in turn. It is safe for concurrent use.
type Client struct {
	endpoints    []opaqueEndpoint
	current      atomic.Uint32
	retryTimeout time.Duration
	attending    atomic.Int32 // jobs that Attend keeps; while there are any, calls retry without a limit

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
	once    *endpoint // without fast failover, for requests that cannot be repeated; nil if this one has none either
}

func newEndpoint(address string, o rpc.Options) (*endpoint, error) {
	conn, err := rpc.NewLazyConn(address, o)
	if err != nil {
		return nil, err
	}
	e := &endpoint{LazyConn: conn, batcher: &rpc.Batcher{Jobs: func() rpc.Submitter { return conn.Jobs() }}}
	if o.FastFailover {
		o.FastFailover = false
		e.once, err = newEndpoint(address, o)
	}
	return e, err
}

// try makes one attempt of a call. Abandoning a request that cannot be repeated only makes its outcome unknown, so it
// waits longer for a silent controller. Its connection is not kept, or the next such request could go to a dead one.
func (e *endpoint) try(ctx context.Context, idempotent bool, do func(context.Context, *endpoint) error) (used *endpoint, err error) {
	if !idempotent && e.once != nil {
		e = e.once
		defer e.Close()
	}
	return e, do(ctx, e)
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
	c := &Client{retryTimeout: cmp.Or(o.RetryTimeout, DefaultRetryTimeout)}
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

// call runs do on the current controller. It fails over to the next ones while the error says that the request was
// not applied or, for an idempotent request, that the outcome is unknown. If no controller accepts a connection, it
// gives up after a fifth of the retry timeout.
func call(ctx context.Context, c *Client, idempotent bool, do func(context.Context, *endpoint) error) error {
	if c.useFallback.Load() {
		return call(ctx, c.fallback, idempotent, do)
	}
	started := time.Now()
	backoff := retry.New(20*time.Millisecond, maxRetryDelay, retry.NoJitter)
	maybeApplied := false // by any attempt so far
	retriedSame := false  // after an unknown outcome, the same controller gets one more attempt
	reached := false      // some controller may have read the request
	var answer error      // of the last controller that accepted a connection in this round
	tlsOnly := ""         // an address that closed a plaintext connection because it requires TLS
	for attempt := 1; ; attempt++ {
		at := c.current.Load() % uint32(len(c.endpoints))
		used, err := c.endpoints[at].(*endpoint).try(ctx, idempotent, do)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return core.Errorf(core.Unknown, "interrupted while waiting for the controller: %w", context.Cause(ctx))
		}
		unreachable := rpc.IsDialError(err)
		if !connect.IsWireError(err) && used.RequiresTLS(ctx) {
			unreachable, tlsOnly = true, used.Address()
		}
		reached = reached || !unreachable
		if !unreachable {
			answer = err
		}
		kind := core.KindOf(rpc.FromStatus(err))
		maybeApplied = maybeApplied || kind == core.Unknown && !unreachable
		retryable := unreachable || kind == core.Unavailable || kind == core.NotLeader || (idempotent && kind == core.Unknown)
		if !retryable {
			return rpc.FromStatus(err)
		}
		if kind == core.Unknown && connect.IsWireError(err) && !retriedSame {
			retriedSame = true // this controller responds, while the next address may be the leader that hangs
			continue
		}
		c.current.CompareAndSwap(at, (at+1)%uint32(len(c.endpoints)))
		if attempt%len(c.endpoints) != 0 {
			continue
		}
		if tlsOnly != "" && !reached {
			return withoutCredential(ctx, c, tlsOnly, idempotent, do)
		}
		if answer != nil { // a leader that cannot be reached is about to be replaced
			err, unreachable, answer = answer, false, nil
		}
		delay := backoff.Next()
		waited := time.Since(started) + delay
		if c.attending.Load() == 0 && (waited > c.retryTimeout || (unreachable && waited > c.retryTimeout/5)) {
			return c.finalError(err, unreachable, maybeApplied)
		}
		if !retry.Sleep(ctx, delay) {
			return core.Errorf(core.Unknown, "interrupted while waiting for the controller: %w", context.Cause(ctx))
		}
	}
}

// withoutCredential completes a call for which the address requires TLS.
func withoutCredential(
	ctx context.Context, c *Client, address string, idempotent bool, do func(context.Context, *endpoint) error,
) error {
	if c.fallback == nil {
		return core.Errorf(core.Denied, `not authenticated: %s requires TLS and a credential; run "rowel login", `+
			`or use a login node without --address and ROWEL_ADDR`, address)
	}
	c.useFallback.Store(true)
	return call(ctx, c.fallback, idempotent, do)
}

// finalError returns the error of a call that ran out of retries. If any attempt had an unknown outcome, so has the
// call.
func (c *Client) finalError(err error, unreachable, maybeApplied bool) error {
	var addresses []string
	for _, e := range c.endpoints {
		addresses = append(addresses, e.Address())
	}
	if maybeApplied {
		return core.Errorf(core.Unknown, "no reply from %s; check whether the request was applied before retrying: %w",
			strings.Join(addresses, ", "), rpc.FromStatus(err))
	}
	if unreachable && core.KindOf(err) == core.Denied {
		return core.Errorf(core.Unavailable, "TLS verification of the controller at %s failed: %s; check that the address and the certificates or token belong to the same cluster",
			strings.Join(addresses, ", "), rootCause(err))
	}
	if unreachable {
		return core.Errorf(core.Unavailable, "cannot connect to a controller at %s (%s): check that one is running, or set --address or ROWEL_ADDR",
			strings.Join(addresses, ", "), rootCause(err))
	}
	return core.Errorf(core.Unavailable, "no controller at %s is available: %w", strings.Join(addresses, ", "), rpc.FromStatus(err))
}

func rootCause(err error) string {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err.Error()
	}
	return err.Error()
}
