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

// DefaultRetryTimeout is how long a call goes on trying the controllers it knows while none
// of them can answer: long enough for an election.
const DefaultRetryTimeout = 15 * time.Second

// maxPause bounds the wait between two rounds of asking every controller: an election
// takes about a second, and who waits for it should not oversleep.
const maxPause = 150 * time.Millisecond

// Client talks to a cluster through any of its controllers. When the one it uses stops
// answering or cannot serve, it tries the others in turn. Safe for concurrent use.
type Client struct {
	stubs    []stubs
	current  atomic.Uint32
	patience time.Duration
}

// Remote reports whether a controller may know the caller by TLS alone: every job that it submits is then its own.
func (c *Client) Remote() bool {
	return slices.ContainsFunc(c.stubs, stubs.TLS)
}

// stubs are the generated clients of one endpoint.
type stubs struct {
	*rpc.Conn
	joint *joint
}

// NewClient returns a client for controllers at these addresses ("host:port" or
// "unix:/path"), tried in this order. It connects when first used. patience bounds how
// long a call looks for a controller that can answer; 0 means DefaultRetryTimeout.
func New(addresses []string, options ...Option) (*Client, error) {
	if len(addresses) == 0 {
		return nil, core.Errorf(core.Invalid, "no controller address is given")
	}
	o := rpc.Options{FastFailover: len(addresses) > 1}
	for _, option := range options {
		option(&o)
	}
	c := &Client{patience: cmp.Or(o.RetryTimeout, DefaultRetryTimeout)}
	for _, address := range addresses {
		conn, err := rpc.NewConn(address, o)
		if err != nil {
			return nil, err
		}
		c.stubs = append(c.stubs, stubs{conn, &joint{jobs: conn.Jobs}})
	}
	return c, nil
}

// Close drops the client's connections.
func (c *Client) Close() {
	for _, e := range c.stubs {
		e.Close()
	}
}

// call runs one request on the current controller and, while the answer says that
// nothing was done or that repeating is harmless, on the next ones. When nobody even
// listens it gives up after a fifth of the client's patience.
func (c *Client) call(ctx context.Context, repeatable bool, do func(context.Context, *stubs) error) error {
	started := time.Now()
	backoff := retry.New(20*time.Millisecond, maxPause, retry.NoJitter)
	perhapsDone := false // by an attempt before the last one
	asked := false       // a controller that did not know what became of the call, once more
	for attempt := 1; ; attempt++ {
		at := c.current.Load() % uint32(len(c.stubs))
		err := do(ctx, &c.stubs[at])
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return core.Errorf(core.Unknown, "interrupted while waiting for the controller: %w", context.Cause(ctx))
		}
		unreachable := rpc.IsDialError(err)
		kind := core.KindOf(rpc.FromStatus(err))
		perhapsDone = perhapsDone || kind == core.Unknown && !unreachable
		again := unreachable || kind == core.Unavailable || kind == core.NotLeader || (repeatable && kind == core.Unknown)
		if !again {
			return rpc.FromStatus(err)
		}
		if kind == core.Unknown && connect.IsWireError(err) && !asked {
			asked = true // it has lost the leader, is there to say so, and knows the next one first; that may not be so of others
			continue
		}
		c.current.CompareAndSwap(at, (at+1)%uint32(len(c.stubs)))
		if attempt%len(c.stubs) != 0 {
			continue
		}
		pause := backoff.Next()
		if waited := time.Since(started) + pause; waited > c.patience || (unreachable && waited > c.patience/5) {
			return c.exhausted(err, unreachable, perhapsDone)
		}
		if !retry.Sleep(ctx, pause) {
			return core.Errorf(core.Unknown, "interrupted while waiting for the controller: %w", context.Cause(ctx))
		}
	}
}

// exhausted is the error of a call that is given up. What any attempt may have done
// stays maybe done, whatever the last one was told.
func (c *Client) exhausted(err error, unreachable, perhapsDone bool) error {
	var addresses []string
	for _, e := range c.stubs {
		addresses = append(addresses, e.Address())
	}
	if perhapsDone {
		hint := ""
		if slices.ContainsFunc(c.stubs, stubs.Plaintext) {
			hint = " (if it speaks TLS: rowel login)"
		}
		return core.Errorf(core.Unknown, "no controller at %s says what became of the request, which may be done: %w%s", strings.Join(addresses, ", "), rpc.FromStatus(err), hint)
	}
	if unreachable && core.KindOf(err) == core.Denied {
		return core.Errorf(core.Unavailable, "what answers at %s is no controller to trust: %s. Compare the address with the cluster that the certificates or the token are of",
			strings.Join(addresses, ", "), rootCause(err))
	}
	if unreachable {
		return core.Errorf(core.Unavailable, "no controller answers at %s (%s): is one running? Set --address or ROWEL_ADDR to reach another",
			strings.Join(addresses, ", "), rootCause(err))
	}
	return core.Errorf(core.Unavailable, "no controller at %s can serve now: %w", strings.Join(addresses, ", "), rpc.FromStatus(err))
}

func rootCause(err error) string {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err.Error()
	}
	return err.Error()
}
