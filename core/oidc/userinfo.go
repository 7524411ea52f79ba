package oidc

import (
	"context"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// Providers limit the calls of UserInfo for each user, and count the failed ones too.
const (
	firstPause   = 2 * time.Second // after a user's second failure in a row; it doubles
	longestPause = time.Minute     // unless Retry-After asks for more
	longestAsked = time.Hour
	refusalLife  = time.Minute // of the answer that an access token is invalid
)

// userInfo is what the provider has answered for one pair of tokens.
type userInfo struct {
	claims    map[string]any
	refusal   error
	refusedAt time.Time
}

// outage is a series of failed calls for one user.
type outage struct {
	err   error
	pause time.Duration // after the next failure
	until time.Time     // of the next call
}

// addUserInfo returns an ID token's claims, and those that only UserInfo has. The caller has verified the token. Concurrent
// requests share one call.
func (p *Provider) addUserInfo(ctx context.Context, token, accessToken string, claims map[string]any) (map[string]any, error) {
	key := sha256.Sum256([]byte(token))
	merged, err, _ := p.asking.Do(string(key[:]), func() (any, error) {
		if found, known := p.userInfos.Get(key); known {
			if info := found.(userInfo); info.refusal == nil || p.now().Sub(info.refusedAt) < refusalLife {
				return info.claims, info.refusal
			}
		}
		merged, err := p.askUnlessPaused(context.WithoutCancel(ctx), accessToken, claims)
		if err == nil || core.KindOf(err) == core.Denied {
			p.userInfos.Add(key, userInfo{claims: merged, refusal: err, refusedAt: p.now()})
		}
		return merged, err
	})
	return merged.(map[string]any), err
}

// askUnlessPaused repeats the last error while a user's calls keep failing, or the provider has asked for a pause.
func (p *Provider) askUnlessPaused(ctx context.Context, accessToken string, claims map[string]any) (map[string]any, error) {
	subject, _ := claims["sub"].(string)
	found, _ := p.outages.Get(subject)
	last, _ := found.(outage)
	if p.now().Before(last.until) {
		return nil, last.err
	}
	transport := &userInfoTransport{}
	merged, err := p.askUserInfo(oidc.ClientContext(ctx, &http.Client{Transport: transport}), accessToken, claims)
	if core.KindOf(err) != core.Unavailable {
		p.outages.Remove(subject)
		return merged, err
	}
	pause := max(last.pause, retryAfter(transport.retryAfter, p.now()))
	p.outages.Add(subject, outage{err: err, pause: min(max(2*last.pause, firstPause), longestPause), until: p.now().Add(pause)})
	return nil, err
}

func (p *Provider) askUserInfo(ctx context.Context, accessToken string, claims map[string]any) (merged map[string]any, _ error) {
	info, err := p.issuer.Load().UserInfo(ctx, oauth2.StaticTokenSource(&oauth2.Token{AccessToken: accessToken}))
	if err == nil {
		err = info.Claims(&merged)
	}
	switch name := claims[p.config.UserClaim]; {
	case core.KindOf(err) == core.Denied:
		return nil, err
	case err != nil:
		return nil, p.failure("ask its UserInfo endpoint", err)
	case info.Subject == "" || info.Subject != claims["sub"]:
		return nil, core.Errorf(core.Denied, "invalid access token: it belongs to another user than the ID token; sign in again")
	case p.config.UserClaim == "email" && name != nil && name != any(info.Email): // UserInfo must not verify another address
		return nil, core.Errorf(core.Denied, "invalid ID token: the provider now has another address for its user; sign in again")
	}
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	maps.Copy(merged, claims)
	return merged, nil
}

// retryAfter returns the pause that such a header asks for, in seconds or by a date.
func retryAfter(header string, now time.Time) time.Duration {
	if at, err := http.ParseTime(header); err == nil {
		return min(at.Sub(now), longestAsked)
	}
	seconds, _ := strconv.ParseUint(header, 10, 32) // the highest value if it is too large, and 0 if it is invalid
	return min(time.Duration(seconds)*time.Second, longestAsked)
}

// userInfoTransport tells a refused access token from an outage, which go-oidc's errors do not. It serves one call.
type userInfoTransport struct{ retryAfter string }

// RoundTrip implements http.RoundTripper.
func (t *userInfoTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := nameservice.TimedTransport(fetchTimeout).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	t.retryAfter = response.Header.Get("Retry-After")
	if slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, response.StatusCode) {
		_ = response.Body.Close()
		return nil, core.Errorf(core.Denied, "invalid access token (%s): sign in again", response.Status)
	}
	return response, nil
}
