package auth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc"
)

const (
	renewBefore = time.Minute // its end, or half of a shorter lifetime
	renewalKept = time.Minute
)

// Session is what a browser keeps after a sign-in.
type Session struct {
	Token   string // an API token, or an ID token and perhaps its access token
	Refresh string // the provider's refresh token; empty: the session ends with Token
}

// readClaims does not verify the token: the controller does. An invalid one has no claims.
func readClaims(token string, claims any) {
	if parts := strings.Split(token, "."); len(parts) >= 3 {
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(payload, claims)
	}
}

func (s Session) timeLeft(now time.Time) (left time.Duration, due bool) {
	var claims struct{ Iat, Exp float64 }
	readClaims(s.Token, &claims)
	left = time.Unix(int64(claims.Exp), 0).Sub(now)
	return left, left <= 0 || left.Seconds() <= min(renewBefore.Seconds(), (claims.Exp-claims.Iat)/2)
}

// renewals lets the concurrent requests of a browser share one renewal. A provider may accept a refresh token only once,
// and end the session when it sees it again.
type renewals struct {
	running singleflight.Group

	mu     sync.Mutex
	recent map[string]renewal // guarded by mu; by the refresh token that was used
}

type renewal struct {
	Session
	at time.Time
}

// latest returns the session that has replaced s, or s.
func (r *renewals) latest(s Session, now time.Time) Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.recent, func(_ string, done renewal) bool { return now.Sub(done.at) > renewalKept })
	if done, found := r.recent[s.Refresh]; found {
		return done.Session
	}
	return s
}

func (r *renewals) add(used string, next Session, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recent == nil {
		r.recent = map[string]renewal{}
	}
	for older, done := range r.recent {
		if done.Refresh == used {
			r.recent[older] = renewal{next, done.at}
		}
	}
	r.recent[used] = renewal{next, now}
}

// Renew returns s, or its successor if its ID token expires soon. It fails only once that token has expired: with Denied
// if the provider has ended the session, and with Unavailable if the provider does not answer.
func (p *Provider) Renew(ctx context.Context, s Session) (Session, error) {
	if _, due := s.timeLeft(time.Now()); p == nil || s.Refresh == "" || !due {
		return s, nil
	}
	s = p.renewals.latest(s, time.Now())
	next, err, _ := p.renewals.running.Do(s.Refresh, func() (any, error) {
		latest := p.renewals.latest(s, time.Now()) // a renewal may have ended meanwhile
		if _, due := latest.timeLeft(time.Now()); !due {
			return latest, nil
		}
		next, err := p.refresh(context.WithoutCancel(ctx), latest.Refresh) // the answer must not get lost
		if err == nil {
			p.renewals.add(latest.Refresh, next, time.Now())
		}
		return next, err
	})
	if err == nil {
		return next.(Session), nil
	}
	if left, _ := s.timeLeft(time.Now()); left > 0 {
		return s, nil
	}
	return s, err
}

func (p *Provider) refresh(ctx context.Context, refreshToken string) (Session, error) {
	flow, err := p.config(ctx, "")
	if err != nil {
		return Session{}, err
	}
	tokens, err := flow.TokenSource(withClient(ctx), &oauth2.Token{RefreshToken: refreshToken}).Token()
	if refusal, answered := errors.AsType[*oauth2.RetrieveError](err); answered && refusal.ErrorCode != "" &&
		refusal.Response.StatusCode < http.StatusTooManyRequests {
		return Session{}, core.Errorf(core.Denied, "the identity provider has ended the session (%.80s): sign in again", refusal.ErrorCode)
	} else if err != nil {
		return Session{}, core.Errorf(core.Unavailable, "cannot renew the session at the identity provider %s: %.300s", p.Issuer, err)
	}
	next := p.sessionOf(tokens)
	if next.Token == "" {
		return Session{}, core.Errorf(core.Denied, "the session has expired, and the identity provider gave no new ID token: sign in again")
	}
	return next, nil
}

// sessionOf adds the access token only if the controller needs it, because proxies limit the size of cookies.
func (p *Provider) sessionOf(tokens *oauth2.Token) Session {
	token, _ := tokens.Extra("id_token").(string)
	var claims map[string]any
	readClaims(token, &claims)
	if token != "" && p.NeedsUserInfo != nil && p.NeedsUserInfo(claims) {
		token += oidc.TokenSeparator + tokens.AccessToken
	}
	return Session{Token: token, Refresh: tokens.RefreshToken}
}
