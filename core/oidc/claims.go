package oidc

import (
	"context"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/rowelhq/rowel/core"
)

// TokenSeparator joins an ID token and the access token with which a Provider asks UserInfo. No ID token contains it.
const TokenSeparator = "~"

// NeedsUserInfo reports whether an ID token lacks a claim that the configuration depends on.
func (c Config) NeedsUserInfo(claims map[string]any) bool {
	required, _, _ := strings.Cut(c.RequiredClaim, "=")
	return claims[c.UserClaim] == nil || required != "" && claims[required] == nil ||
		c.UserClaim == "email" && !c.AssumeEmailVerified && claims["email_verified"] == nil && claims["xms_edov"] == nil
}

// checkRequiredClaim accepts the value itself, or a list that has it.
func (c Config) checkRequiredClaim(claims map[string]any) error {
	name, value, required := strings.Cut(c.RequiredClaim, "=")
	list, _ := claims[name].([]any)
	if !required || claims[name] == value || slices.Contains(list, any(value)) {
		return nil
	}
	return core.Errorf(core.Denied, "not authenticated: oidc.required_claim requires %s; sign in with such an account", c.RequiredClaim)
}

// addUserInfo returns an ID token's claims, and those that only UserInfo has. The caller has verified the token.
func (p *Provider) addUserInfo(ctx context.Context, token, accessToken string, claims map[string]any) (merged map[string]any, _ error) {
	key := sha256.Sum256([]byte(token))
	if known, found := p.userInfos.Get(key); found {
		return known.(map[string]any), nil
	}
	ctx = oidc.ClientContext(ctx, &http.Client{Timeout: fetchTimeout, Transport: denying{}})
	info, err := p.issuer.Load().UserInfo(ctx, oauth2.StaticTokenSource(&oauth2.Token{AccessToken: accessToken}))
	if err == nil {
		err = info.Claims(&merged)
	}
	switch name := claims[p.config.UserClaim]; {
	case core.KindOf(err) == core.Denied:
		return nil, err
	case err != nil:
		return nil, core.Errorf(core.Unavailable, "ask the UserInfo endpoint of %s: %.300s", p.config.Issuer, err)
	case info.Subject == "" || info.Subject != claims["sub"]:
		return nil, core.Errorf(core.Denied, "invalid access token: it belongs to another user than the ID token; sign in again")
	case p.config.UserClaim == "email" && name != nil && name != any(info.Email): // UserInfo must not verify another address
		return nil, core.Errorf(core.Denied, "invalid ID token: the provider now has another address for its user; sign in again")
	}
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	maps.Copy(merged, claims)
	p.userInfos.Add(key, merged)
	return merged, nil
}

// denying tells a refused access token from an outage, which go-oidc's errors do not.
type denying struct{}

// RoundTrip implements http.RoundTripper.
func (denying) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(r)
	if err == nil && slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, response.StatusCode) {
		_ = response.Body.Close()
		return nil, core.Errorf(core.Denied, "invalid access token (%s): sign in again", response.Status)
	}
	return response, err
}
