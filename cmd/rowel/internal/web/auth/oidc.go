package auth

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Provider signs browsers in with OpenID Connect's authorization code flow and PKCE. The browser keeps the flow's one
// secret in a cookie, so any replica can finish it.
type Provider struct {
	Issuer, ClientID, Secret string

	Scopes     []string // beside openid; empty: profile and email
	Parameters []string // NAME=VALUE, for the authorization request

	NeedsUserInfo func(claims map[string]any) bool // of an ID token; nil: never

	discovered atomic.Pointer[oidc.Provider]
	renewals   renewals
}

func withClient(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, &http.Client{Transport: client.TimedTransport(5 * time.Second)})
}

func (p *Provider) config(ctx context.Context, callback string) (*oauth2.Config, error) {
	if p.discovered.Load() == nil {
		found, err := oidc.NewProvider(withClient(ctx), p.Issuer)
		if err != nil {
			return nil, core.Errorf(core.Unavailable, "cannot reach the identity provider %s: %.300s", p.Issuer, err)
		}
		p.discovered.Store(found)
	}
	endpoint := p.discovered.Load().Endpoint()
	if p.Secret == "" { // or each request would first be tried with an empty password
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	scopes := []string{"profile", "email"}
	if len(p.Scopes) > 0 {
		scopes = slices.DeleteFunc(slices.Clone(p.Scopes), func(scope string) bool { return scope == oidc.ScopeOpenID })
	}
	return &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: p.Secret, Endpoint: endpoint, RedirectURL: callback,
		Scopes: append([]string{oidc.ScopeOpenID}, scopes...),
	}, nil
}

// stateOf derives the state and the nonce, which are public, from the secret.
func stateOf(secret string) string { return oauth2.S256ChallengeFromVerifier("state " + secret) }

// Begin returns the provider's sign-in address, and the secret for Finish.
func (p *Provider) Begin(ctx context.Context, callback string) (address, secret string, err error) {
	flow, err := p.config(ctx, callback)
	if err != nil {
		return "", "", err
	}
	secret = oauth2.GenerateVerifier()
	options := []oauth2.AuthCodeOption{oidc.Nonce(stateOf(secret)), oauth2.S256ChallengeOption(secret)}
	for _, parameter := range p.Parameters {
		name, value, _ := strings.Cut(parameter, "=")
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	return flow.AuthCodeURL(stateOf(secret), options...), secret, nil
}

// Finish exchanges the callback's code for a session.
func (p *Provider) Finish(ctx context.Context, callback, secret string, query url.Values) (Session, error) {
	if secret == "" || query.Get("state") != stateOf(secret) {
		return Session{}, core.Errorf(core.Denied, "the sign-in has expired or began in another browser: start again")
	}
	if query.Has("error") {
		return Session{}, core.Errorf(core.Denied, "the identity provider refused the sign-in: %.200s", cmp.Or(query.Get("error_description"), query.Get("error")))
	}
	flow, err := p.config(ctx, callback)
	if err != nil {
		return Session{}, err
	}
	tokens, err := flow.Exchange(ctx, query.Get("code"), oauth2.VerifierOption(secret))
	if err != nil {
		return Session{}, core.Errorf(core.Denied, "the identity provider gave no token: %.300s", err)
	}
	idToken, _ := tokens.Extra("id_token").(string)
	verified, err := p.discovered.Load().Verifier(&oidc.Config{ClientID: p.ClientID}).Verify(ctx, idToken)
	if err != nil {
		return Session{}, core.Errorf(core.Denied, "invalid ID token: %w", err)
	}
	if verified.Nonce != stateOf(secret) {
		return Session{}, core.Errorf(core.Denied, "invalid ID token: it belongs to another sign-in; start again")
	}
	return p.sessionOf(tokens), nil
}
