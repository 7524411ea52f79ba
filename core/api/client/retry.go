package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// DefaultRetryTimeout is how long a call retries by default while no controller can serve it. It is long enough for a
// leader election.
const DefaultRetryTimeout = 15 * time.Second

const (
	// maxRetryDelay limits the wait between two rounds over all controllers. An election takes about a second, and a
	// longer delay would add noticeably to it.
	maxRetryDelay = 150 * time.Millisecond

	// connectTimeout replaces DefaultRetryTimeout while no address has accepted a connection, which is usually a mistake
	// in the address.
	connectTimeout = 3 * time.Second

	// maxWriteRetry ends the retries of a write with an unknown outcome while the cluster still knows its key.
	maxWriteRetry = core.IdempotencyKeyLife / 2
)

// attemptFunc sends a request to one controller.
type attemptFunc func(context.Context, *endpoint) error

// policy says how a request is sent again. That is always safe: a write has an idempotency key.
type policy struct {
	write bool
	keyed bool   // it gets a key here; a submission has one in its message
	key   string // idempotency key; empty: none
}

// call sends a read that has no function in calls.gen.go, such as a stream.
func call(ctx context.Context, c *Client, do attemptFunc) error {
	return send(ctx, c, policy{}, do)
}

// attemptCall sends a request with the policy that its call declares.
func attemptCall(ctx context.Context, c *Client, procedure string, do attemptFunc) error {
	p := policyOf(procedure)
	if p.keyed {
		p.key = rand.Text()
	}
	if key, isChosen := ctx.Value(chosenKey{}).(string); isChosen {
		p.key = key
	}
	return send(ctx, c, p, do)
}

// chosenKey has the idempotency key of a write in a context, in place of a random one.
type chosenKey struct{}

// send runs do on the current controller. It fails over to the next ones while the error says that the request was
// not applied, or that the outcome is unknown.
func send(ctx context.Context, c *Client, p policy, do attemptFunc) error {
	if c.useFallback.Load() {
		return send(ctx, c.fallback, p, do)
	}
	started := time.Now()
	backoff := retry.New(20*time.Millisecond, maxRetryDelay, retry.NoJitter)
	maybeApplied := false // a write, by any attempt so far
	retriedSame := false  // after an unknown outcome, the same controller gets one more attempt
	reached := false      // some controller may have read the request
	var answer error      // of the last controller that accepted a connection, until it refuses one
	var answeredAt uint32 // its position; a round can skip it, because concurrent calls move c.current too
	tlsOnly := ""         // an address that closed a plaintext connection because it requires TLS
	for attempt := 1; ; attempt++ {
		at := c.current.Load() % uint32(len(c.endpoints))
		used := c.endpoints[at].(*endpoint)
		err := do(rpc.WithKey(ctx, p.key), used)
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
		switch {
		case !unreachable:
			answer = err
			answeredAt = at
		case at == answeredAt:
			answer = nil
		}
		kind := core.KindOf(rpc.FromStatus(err))
		maybeApplied = maybeApplied || p.write && kind == core.Unknown && !unreachable
		undecided := maybeApplied && rpc.IsUnread(err) // the refusal is of this attempt, not of the write
		switch {
		case maybeApplied && time.Since(started) > maxWriteRetry:
			return c.finalError(err, unreachable, true)
		case core.MessageOf(rpc.FromStatus(err)).Code() == "identity_provider_failed" && !maybeApplied:
			return rpc.FromStatus(err) // the other controllers would ask it too
		case unreachable, kind == core.Unavailable, kind == core.NotLeader, kind == core.Unknown:
		case undecided && kind == core.Exhausted:
		case undecided:
			return c.finalError(err, false, true)
		case connect.CodeOf(err) == connect.CodeUnimplemented: // that answer has only an HTTP status
			return fmt.Errorf("%w (%w): upgrade all controllers, or check the address", errUnsupported, rpc.FromStatus(err))
		default:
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
			return withoutCredential(ctx, c, tlsOnly, p, do)
		}
		if answer != nil { // a leader that cannot be reached is about to be replaced
			err, unreachable = answer, false
		}
		delay := backoff.Next()
		if c.attending.Load() == 0 && time.Since(started)+delay > c.timeout(reached, err) {
			return c.finalError(err, unreachable, maybeApplied)
		}
		if !retry.Sleep(ctx, delay) {
			return core.Errorf(core.Unknown, "interrupted while waiting for the controller: %w", context.Cause(ctx))
		}
	}
}

// timeout returns how long a call retries in all. Waiting does not help against a failed TLS verification.
func (c *Client) timeout(reached bool, err error) time.Duration {
	switch {
	case !reached && c.retryTimeout == 0:
		return connectTimeout
	case !reached && core.KindOf(err) == core.Denied:
		return min(c.retryTimeout, connectTimeout)
	case c.retryTimeout == 0:
		return DefaultRetryTimeout
	}
	return c.retryTimeout
}

// withoutCredential completes a call for which the address requires TLS.
func withoutCredential(ctx context.Context, c *Client, address string, p policy, do attemptFunc) error {
	if c.fallback == nil {
		return core.Errorf(core.Denied, `not authenticated: %s requires TLS and a credential; run "rowel login", `+
			`or use a login node without --address and ROWEL_ADDR`, address)
	}
	c.useFallback.Store(true)
	return send(ctx, c.fallback, p, do)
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

// receive opens a stream and passes its messages to each, until that returns false.
func receive[Q, A any](
	ctx context.Context, open func(context.Context, *connect.Request[Q]) (*connect.ServerStreamForClient[A], error), q *Q, each func(*A) bool,
) error {
	stream, err := open(ctx, connect.NewRequest(q))
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() && each(stream.Msg()) {
	}
	return stream.Err()
}

// errUnsupported is wrapped by the error for a call that the controller does not know.
var errUnsupported = errors.New("not all controllers support this request yet")
