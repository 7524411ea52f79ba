// Package auth turns the credential of an HTTP request into an API client that acts as its user. Controllers verify API
// tokens and ID tokens, at every request. Only the tokens that portals sign are verified here.
package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjwt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxTokenBytes = 12 << 10
	maxClients    = 1024 // with open connections
	maxUnverified = 32   // new credentials that are being verified at once
)

// Config says how to reach the cluster.
type Config struct {
	Controllers []string
	TLS         *tls.Config // without a client certificate; nil: none
	Portal      *Portal     // nil: portals cannot sign tokens

	// These are called with the context of a request. Accepted is called again if its user acts for another.
	Accepted      func(ctx context.Context, user string)
	ClientAddress func(ctx context.Context) string // as a trusted proxy reports it, or ""
}

// Authenticator keeps one client for each recent credential.
type Authenticator struct {
	config     Config
	unverified chan struct{}

	mu      sync.Mutex
	clients map[clientKey]*client.Client // guarded by mu
}

// clientKey has everything that a client sends about its caller.
type clientKey struct{ token, user, uid, address string }

// Caller is an authenticated user.
type Caller struct {
	client.Identity
	Client  *client.Client // shared; do not close it
	options []client.Option
}

// New returns an Authenticator.
func New(c Config) *Authenticator {
	return &Authenticator{config: c, unverified: make(chan struct{}, maxUnverified), clients: map[clientKey]*client.Client{}}
}

// Token authenticates an API token, also in the form that "scontrol token" prints, or an ID token. An invalid one is a
// Denied error.
func (a *Authenticator) Token(ctx context.Context, token string) (*Caller, error) {
	return a.tokenFor(ctx, token, "")
}

// tokenFor is Token for one that acts for another user, which the controller must allow.
func (a *Authenticator) tokenFor(ctx context.Context, token, user string) (*Caller, error) {
	token = slurmjwt.Unwrap(strings.TrimPrefix(strings.TrimSpace(token), "SLURM_JWT="))
	if token == "" || len(token) > maxTokenBytes || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, core.Errorf(core.Denied, `not authenticated: give a token from "rowel token create" or "scontrol token"`)
	}
	return a.connect(ctx, clientKey{token: token, user: user}, client.WithTLS(a.config.TLS), client.WithDelegatedTokenFor(token, user))
}

// Headers authenticates a request by the headers of slurmrestd. It ignores cookies, so other sites cannot forge one.
func (a *Authenticator) Headers(r *http.Request) (*client.Client, client.Identity, error) {
	token, name := cmp.Or(r.Header.Get("X-Slurm-User-Token"), Bearer(r)), r.Header.Get("X-Slurm-User-Name")
	var caller *Caller
	var err error
	if signed := parseSigned(token); signed != nil {
		caller, err = a.portalUser(r.Context(), signed, name)
	} else if caller, err = a.Token(r.Context(), token); err == nil && name != "" && name != caller.User {
		holder := caller.User
		if caller, err = a.tokenFor(r.Context(), token, name); core.KindOf(err) == core.Denied {
			err = core.Errorf(core.Denied, "X-SLURM-USER-NAME is %.80q, but the token belongs to %.80q: %w", name, holder, err)
		}
	}
	if err != nil {
		return nil, client.Identity{}, err
	}
	return caller.Client, caller.Identity, nil
}

// Bearer returns the token in a request's Authorization header, or "".
func Bearer(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return token
	}
	return ""
}

func (a *Authenticator) connect(ctx context.Context, key clientKey, options ...client.Option) (_ *Caller, err error) {
	key.address = a.config.ClientAddress(ctx)
	options = append(options, client.WithClientAddress(key.address))
	a.mu.Lock()
	caller := &Caller{Client: a.clients[key], options: options}
	a.mu.Unlock()
	isNew := caller.Client == nil
	if isNew {
		select {
		case a.unverified <- struct{}{}:
			defer func() { <-a.unverified }()
		case <-ctx.Done():
			return nil, core.Errorf(core.Exhausted, "too many concurrent sign-ins: try again")
		}
		if caller.Client, err = client.New(a.config.Controllers, options...); err != nil {
			return nil, err
		}
	}
	caller.Identity, err = caller.Client.Identity(ctx)
	if err != nil {
		caller.Client.Close()
		return nil, err
	}
	if a.config.Accepted(ctx, caller.User); isNew {
		a.keep(key, caller.Client)
	}
	return caller, nil
}

// keep stores a client, in place of any other if there are too many. Closing that one ends no call.
func (a *Authenticator) keep(key clientKey, c *client.Client) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for other, old := range a.clients {
		if len(a.clients) < maxClients {
			break
		}
		old.Close()
		delete(a.clients, other)
	}
	a.clients[key] = c
}

// StatusAt asks one controller for its status, without retrying.
func (c *Caller) StatusAt(ctx context.Context, address string) (*wire.StatusResponse, error) {
	one, err := client.New([]string{address}, append(slices.Clip(c.options), client.WithRetryTimeout(time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	defer one.Close()
	return one.Status(ctx)
}
