package auth

import (
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

func TestSessionRenewsWhileTheProviderAllowsIt(t *testing.T) {
	issuer := oidctest.New(t)
	p := &Provider{Issuer: issuer.URL, ClientID: "rowel"}
	session := func(age, left time.Duration, refresh string) Session {
		now := time.Now()
		return Session{issuer.Token(map[string]any{"iat": now.Add(-age).Unix(), "exp": now.Add(left).Unix()}), refresh}
	}
	unchanged := func(s Session, kind core.Kind) {
		t.Helper()
		got, err := p.Renew(t.Context(), s)
		if got != s || (err != nil || kind != 0) && core.KindOf(err) != kind {
			t.Errorf("%s: got %s, %v; want %v", s.Refresh, got.Refresh, err, kind)
		}
	}
	unchanged(session(time.Hour, 2*time.Minute, "refresh-a"), 0)
	unchanged(session(0, 50*time.Second, "refresh-a"), 0)
	unchanged(session(time.Hour, -time.Hour, ""), 0)

	// The issuer accepts each refresh token once.
	expired := session(time.Hour, -time.Second, "refresh-a")
	var requests sync.WaitGroup
	request := func() {
		got, err := p.Renew(t.Context(), expired)
		if _, due := got.timeLeft(time.Now()); err != nil || due || got.Refresh != "refresh-a+" {
			t.Errorf("renewed to %s, due: %t, %v", got.Refresh, due, err)
		}
	}
	for range 8 {
		requests.Go(request)
	}
	requests.Wait()
	request()

	unchanged(session(time.Hour, -time.Second, "revoked"), core.Denied)
	unchanged(session(time.Hour, 50*time.Second, "revoked"), 0)
	issuer.Down.Store(true)
	unchanged(session(time.Hour, -time.Second, "refresh-b"), core.Unavailable)
	unchanged(session(time.Hour, 50*time.Second, "refresh-b"), 0)
	issuer.Down.Store(false)
	if got, err := p.Renew(t.Context(), session(time.Hour, 50*time.Second, "refresh-b")); got.Refresh != "refresh-b+" {
		t.Errorf("shortly before the end: %s, %v", got.Refresh, err)
	}
}
