package oidc

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

// userInfoSite is a provider whose UserInfo endpoint a test can replace, with a clock that only the test moves.
type userInfoSite struct {
	*oidctest.Issuer
	provider *Provider
	now      time.Time
	calls    atomic.Int32
	answer   atomic.Pointer[http.HandlerFunc]
}

func newUserInfoSite(t *testing.T) *userInfoSite {
	s := &userInfoSite{Issuer: oidctest.New(t), now: time.Now()}
	s.provider = New(Config{Issuer: s.URL, Audience: "rowel", UserClaim: "nickname"})
	s.provider.now = func() time.Time { return s.now }
	real := s.Config.Handler
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/userinfo" {
			s.calls.Add(1)
			if answer := s.answer.Load(); answer != nil {
				(*answer)(w, r)
				return
			}
		}
		real.ServeHTTP(w, r)
	})
	return s
}

func (s *userInfoSite) token(subject string) string {
	return s.Token(claims{"sub": subject}) + TokenSeparator + s.AccessToken(claims{"sub": subject, "nickname": subject})
}

func (s *userInfoSite) fail(status int, retryAfter string) {
	s.answer.Store(new(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
	})))
}

// ask makes 20 requests after a pause, and compares the number of calls that they cause.
func (s *userInfoSite) ask(t *testing.T, after time.Duration, token string, calls int32) (err error) {
	t.Helper()
	s.now = s.now.Add(after)
	for range 20 {
		_, err = s.provider.User(t.Context(), token)
	}
	if got := s.calls.Swap(0); got != calls {
		t.Errorf("after %v, UserInfo got %d calls, want %d (%v)", after, got, calls, err)
	}
	return err
}

func wantOutage(t *testing.T, err error) {
	t.Helper()
	if core.KindOf(err) != core.Unavailable || core.MessageOf(err).Code() != "identity_provider_failed" {
		t.Errorf("got %v, want a failure of the provider", err)
	}
}

func TestConcurrentRequestsShareOneCallOfUserInfo(t *testing.T) {
	s := newUserInfoSite(t)
	token := s.token("ann")
	var requests sync.WaitGroup
	for range 12 {
		requests.Go(func() {
			if user, err := s.provider.User(t.Context(), token); user != "ann" {
				t.Errorf("got %q, %v", user, err)
			}
		})
	}
	requests.Wait()
	if calls := s.calls.Load(); calls != 1 {
		t.Errorf("UserInfo got %d calls", calls)
	}
}

func TestRetryAfterIsObeyedForAllTokensOfItsUser(t *testing.T) {
	s := newUserInfoSite(t)
	for _, retryAfter := range []string{"90", s.now.Add(180 * time.Second).UTC().Format(http.TimeFormat)} {
		user := "ann" + retryAfter
		s.fail(http.StatusTooManyRequests, retryAfter)
		wantOutage(t, s.ask(t, 0, s.token(user), 1))
		s.answer.Store(nil)
		other := s.Token(claims{"sub": user, "jti": "2"}) + TokenSeparator + s.AccessToken(claims{"sub": user, "nickname": "a"})
		wantOutage(t, s.ask(t, 88*time.Second, other, 0))
		for _, err := range []error{s.ask(t, 0, s.token("bob"+retryAfter), 1), s.ask(t, 2*time.Second, other, 1)} {
			if err != nil {
				t.Error(err)
			}
		}
	}
}

func TestFailingUserInfoIsAskedLessAndLessOften(t *testing.T) {
	for _, status := range []int{http.StatusInternalServerError, http.StatusOK} { // an empty answer cannot be decoded
		s := newUserInfoSite(t)
		token := s.token("ann")
		s.fail(status, "")
		wantOutage(t, s.ask(t, 0, token, 2))
		for _, seconds := range []time.Duration{2, 4, 8, 16, 32, 60, 60} {
			wantOutage(t, s.ask(t, seconds*time.Second-1, token, 0))
			wantOutage(t, s.ask(t, 1, token, 1))
		}
	}
}

func TestRefusedAccessTokenIsRememberedForAMinute(t *testing.T) {
	s := newUserInfoSite(t)
	token := s.token("ann")
	s.fail(http.StatusUnauthorized, "")
	if err := s.ask(t, 0, token, 1); core.KindOf(err) != core.Denied {
		t.Errorf("got %v", err)
	}
	s.answer.Store(nil)
	if err := s.ask(t, refusalLife, token, 1); err != nil {
		t.Error(err)
	}
}

func TestMissingSigningKeysAreNotTheUsersFault(t *testing.T) {
	s := newUserInfoSite(t)
	if _, err := s.provider.discover(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Down.Store(true)
	wantOutage(t, s.ask(t, 0, s.token("ann"), 0))
	if err := s.ask(t, 0, "no token", 0); core.KindOf(err) != core.Denied {
		t.Errorf("a malformed token gives %v", err)
	}
}
