package client

import (
	"crypto/tls"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// Option configures a [Client].
type Option func(*rpc.Options)

// WithToken authenticates TCP connections with a token, and turns TLS on. A token from "rowel token create" contains
// the fingerprint of the cluster's CA, so it needs no other option. An OpenID Connect ID token also needs [WithTLS].
// The token is never sent to a "unix:" or "http://" address.
func WithToken(token string) Option {
	return func(o *rpc.Options) { o.Token, o.PinnedTLS = strings.TrimSpace(token), true }
}

// TokenPin returns the fingerprint of the cluster's CA that a token contains.
func TokenPin(token string) (string, error) {
	parsed, err := rpc.ParseToken(token)
	return parsed.Pin, err
}

// WithTLS encrypts TCP connections with config, usually from [LoadTLS].
func WithTLS(config *tls.Config) Option { return func(o *rpc.Options) { o.TLS = config } }

// WithRetryTimeout sets how long a call retries while no controller can serve it. Zero means [DefaultRetryTimeout],
// or three seconds if no address accepts a connection.
// It does not limit a call that a controller is serving: use the call's context for that.
func WithRetryTimeout(timeout time.Duration) Option {
	return func(o *rpc.Options) { o.RetryTimeout = timeout }
}

// TLSFiles names the PEM files for [LoadTLS].
type TLSFiles struct {
	CA        string // certificates of the trusted CAs
	Cert, Key string // client certificate for mutual TLS; leave both empty to authenticate with a token
}

// LoadTLS returns a TLS configuration that accepts only the controllers of the named cluster or, if cluster is empty,
// of any cluster of the CA. It verifies the role in a controller's certificate, not its host name. The files are read
// once. Errors have the kind [core.Invalid].
func LoadTLS(cluster string, files TLSFiles) (*tls.Config, error) {
	if files.CA == "" || (files.Cert == "") != (files.Key == "") {
		return nil, core.Errorf(core.Invalid, "incomplete TLS files: set CA, and either both Cert and Key or neither")
	}
	ca, err := inputfile.ReadSmallText(files.CA)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "load CA: %w", err)
	}
	trust, err := pki.ReadTrust(cluster, ca)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "load CA %s: %w", files.CA, err)
	}
	if files.Cert == "" {
		return trust.Client(nil), nil
	}
	pair, err := inputfile.ReadKeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "load certificate %s and key %s: %w", files.Cert, files.Key, err)
	}
	return trust.Client(func() *tls.Certificate { return &pair }), nil
}
