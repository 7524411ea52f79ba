package oidc

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

func TestIDTokenNamesItsUserIfItIsForThisCluster(t *testing.T) {
	i, other := oidctest.New(t), oidctest.New(t)
	good := i.Token(nil)
	body := strings.Split(good, ".")[1]
	for _, tc := range []struct {
		name, claim, token, want string // want: the user, or a part of the refusal
	}{
		{"a good one", "preferred_username", good, "ann"},
		{"by number", "sub", good, "4711"},
		{"for another program", "preferred_username", i.Token(map[string]any{"aud": "wiki"}), "audience"},
		{"of yesterday", "preferred_username", i.Token(map[string]any{"exp": time.Now().Add(-time.Hour).Unix()}), "expired"},
		{"by another issuer", "preferred_username", other.Token(nil), "signature"},
		{"for another issuer", "preferred_username", i.Token(map[string]any{"iss": other.URL}), "issued by a different provider"},
		{"by another key", "preferred_username", i.Forge(other.Key, jose.RS256, nil), "signature"},
		{"by the public key as a password", "preferred_username", i.Forge(i.Key.N.Bytes(), jose.HS256, nil), "malformed"},
		{"by nobody", "preferred_username", "eyJhbGciOiJub25lIn0." + body + ".", "malformed"},
		{"without the claim", "nickname", good, "lacks the user name claim nickname"},
		{"with an address that anybody may claim", "email", i.Token(map[string]any{"email": "ann@example.org"}), "not verified"},
		{"with an address", "email", i.Token(map[string]any{"email": "ann@example.org", "email_verified": true}), "ann@example.org"},
		{"nonsense", "preferred_username", "a.b.c", "malformed"},
	} {
		user, err := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: tc.claim}).User(t.Context(), tc.token)
		if err == nil && user != tc.want || err != nil && (core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %q, %v, want %q", tc.name, user, err, tc.want)
		}
	}
}

func TestProviderMayBeAwayWhenTheControllerStarts(t *testing.T) {
	i := oidctest.New(t)
	i.Down.Store(true)
	p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: "sub"})
	token := i.Token(nil)
	if _, err := p.User(t.Context(), token); core.KindOf(err) != core.Unavailable {
		t.Errorf("while it is away: %v", err)
	}
	i.Down.Store(false)
	if user, err := p.User(t.Context(), token); user != "4711" {
		t.Errorf("once it is back: %q, %v", user, err)
	}
}

// TestForgedTokensDoNotFloodTheProvider: each of them could be by a key that is new.
func TestForgedTokensDoNotFloodTheProvider(t *testing.T) {
	i, forger := oidctest.New(t), oidctest.New(t)
	p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: "sub"})
	forged := i.Forge(forger.Key, jose.RS256, nil)
	for range 200 {
		if _, err := p.User(t.Context(), forged); err == nil {
			t.Fatal("a forged token counts")
		}
	}
	if n := i.Asked.Load(); n > 50 {
		t.Errorf("the provider was asked %d times", n)
	}
	if user, err := p.User(t.Context(), i.Token(nil)); err != nil {
		t.Errorf("a good token afterwards: %q, %v", user, err)
	}
}

// FuzzIDToken decodes what somebody shows whom nobody knows yet.
func FuzzIDToken(f *testing.F) {
	i := oidctest.New(f)
	p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: "sub"})
	good := i.Token(nil)
	if _, err := p.User(f.Context(), good); err != nil {
		f.Fatal(err)
	}
	head, _, _ := strings.Cut(good, ".")
	f.Add(head, `{"iss":"`+i.URL+`","aud":["rowel"],"sub":"4711","exp":99999999999}`, "c2lnbmF0dXJl")
	f.Add(head, `{"iss":{},"aud":7,"exp":"never","_claim_names":{"a":"b"},"_claim_sources":{"b":{}}}`, "")
	f.Add("eyJhbGciOiJub25lIn0", "", "")
	f.Fuzz(func(t *testing.T, head, claims, signature string) {
		token := head + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "." + signature
		if user, err := p.User(t.Context(), token); err == nil {
			t.Errorf("%s counts, and is %s", token, user)
		}
	})
}
