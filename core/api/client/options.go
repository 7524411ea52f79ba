package client

import (
	"crypto/tls"
	"time"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

// Option configures a [Client].
type Option func(*rpc.Options)

// WithTLS encrypts TCP connections with config.
func WithTLS(config *tls.Config) Option { return func(o *rpc.Options) { o.TLS = config } }

// WithToken authenticates TLS connections with a token.
func WithToken(token string) Option { return func(o *rpc.Options) { o.Token = token } }

// WithRetryTimeout sets how long a call retries while no controller can serve it. Zero means [DefaultRetryTimeout].
// It does not limit a call that a controller is serving: use the call's context for that.
func WithRetryTimeout(timeout time.Duration) Option {
	return func(o *rpc.Options) { o.RetryTimeout = timeout }
}
