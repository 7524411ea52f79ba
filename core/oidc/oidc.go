// Package oidc authenticates users by verifying ID tokens from the site's OpenID Connect provider. It makes
// no authorization decisions.
package oidc

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	lru "github.com/hashicorp/golang-lru"
	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// fetchTimeout bounds one request to the provider.
const fetchTimeout = 5 * time.Second

// Config says whose tokens count, and for whom.
type Config struct {
	Issuer    string // URL of the provider, as its tokens name it
	Audience  string // what its tokens for this cluster are for: the client ID
	UserClaim string // in which they have the user's name

	// If either of these is set, a name that it does not cover is refused.
	UserDomain  string // NAME@UserDomain is the account NAME
	UserMapFile string // has lines NAME ACCOUNT, which take precedence; read again when it changes

	AssumeEmailVerified bool // accept the claim email from a provider that does not say whether it is verified

	RequiredClaim string // NAME=VALUE, which a user's claims must have; empty: none
}

// Provider knows people by their ID tokens.
type Provider struct {
	config    Config
	client    *http.Client
	requests  *limited // the client's transport
	users     *userMap
	userInfos *lru.Cache // userInfo by the hash of the tokens, which every request carries
	outages   *lru.Cache // outage by subject
	now       func() time.Time

	asking singleflight.Group
	issuer atomic.Pointer[discovered] // nil until the provider has answered once
}

// New returns a Provider, which asks the issuer for its keys when they are first needed: a
// controller starts without it.
func New(c Config) *Provider {
	userInfos, _ := lru.New(10_000) // fails only for a size below 1
	outages, _ := lru.New(10_000)
	// Any token with a wrong signature makes go-oidc look for new keys: unauthenticated clients must not flood the provider.
	requests := &limited{pace: rate.NewLimiter(rate.Every(5*time.Second), 10)}
	return &Provider{
		config: c, client: &http.Client{Transport: requests}, requests: requests,
		users: newUserMap(c.UserMapFile), userInfos: userInfos, outages: outages, now: time.Now,
	}
}

// failure returns the error for a provider that does not answer properly. Clients do not retry it.
func (p *Provider) failure(attempt string, err error) error {
	return core.Refuse(core.Unavailable, "identity_provider_failed", p.config.Issuer, attempt, err.Error())
}

// User returns whom an ID token names. TokenSeparator and an access token may follow it. The error is Denied for a
// token that does not count, and Unavailable while the provider cannot be asked.
func (p *Provider) User(ctx context.Context, token string) (string, error) {
	issuer, err := p.discover(ctx)
	if err != nil {
		return "", p.failure("fetch its signing keys", err)
	}
	idToken, accessToken, _ := strings.Cut(token, TokenSeparator)
	lookup, accepted := &keyLookup{keys: issuer.keys}, &oidc.Config{ClientID: p.config.Audience, SupportedSigningAlgs: issuer.algorithms}
	verified, err := oidc.NewVerifier(p.config.Issuer, lookup, accepted).Verify(ctx, idToken)
	if lookup.unavailable && p.requests.failing.Load() { // the token's key may be a new one
		return "", p.failure("fetch its signing keys", err)
	} else if err != nil {
		return "", core.Errorf(core.Denied, "invalid ID token: %w", err)
	}
	claims := map[string]any{}
	if err := verified.Claims(&claims); err != nil {
		return "", core.Errorf(core.Denied, "read the ID token's claims: %w", err)
	}
	if accessToken != "" && p.config.NeedsUserInfo(claims) && issuer.UserInfoEndpoint() != "" {
		if claims, err = p.addUserInfo(ctx, token, accessToken, claims); err != nil {
			return "", err
		}
	}
	name, _ := claims[p.config.UserClaim].(string)
	if name == "" {
		return "", core.Errorf(core.Denied, "the ID token lacks the user name claim %s: request the scope that has it, "+
			`and give "rowel login" the access token too`, p.config.UserClaim)
	}
	if err := p.config.checkRequiredClaim(claims); err != nil {
		return "", err
	}
	if p.config.UserClaim == "email" && !p.emailVerified(claims) {
		return "", core.Errorf(core.Denied, "%s has not verified that %.80q is the user's address; if it never says so, see "+
			"oidc.assume_email_verified", p.config.Issuer, name)
	}
	return p.account(name)
}

// emailVerified also reads Entra ID's claim. Some providers write the values as strings.
func (p *Provider) emailVerified(claims map[string]any) bool {
	for _, claim := range []string{"email_verified", "xms_edov"} {
		if value, stated := claims[claim]; stated {
			return value == true || value == "true" || value == "1"
		}
	}
	return p.config.AssumeEmailVerified
}

func (p *Provider) discover(ctx context.Context) (*discovered, error) {
	if known := p.issuer.Load(); known != nil {
		return known, nil
	}
	_, err, _ := p.asking.Do("", func() (any, error) {
		// It is for everybody who waits, so that nobody's leaving ends it: the client has a timeout.
		provider, err := fetchIssuer(oidc.ClientContext(context.WithoutCancel(ctx), p.client), p.config.Issuer)
		if err == nil {
			p.issuer.Store(provider)
		}
		return nil, err
	})
	return p.issuer.Load(), err
}

// limited refuses requests beyond a rate.
type limited struct {
	pace    *rate.Limiter
	failing atomic.Bool // the last one that was sent got no proper answer
}

// RoundTrip implements http.RoundTripper.
func (l *limited) RoundTrip(r *http.Request) (*http.Response, error) {
	if !l.pace.Allow() {
		return nil, core.Errorf(core.Exhausted, "rate limit exceeded for requests to the provider: try again in a few seconds")
	}
	response, err := nameservice.TimedTransport(fetchTimeout).RoundTrip(r)
	l.failing.Store(err != nil || response.StatusCode >= http.StatusBadRequest)
	return response, err
}
