// Package oidctest runs a small OpenID provider for a test.
package oidctest

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/oauth2"
)

// Issuer is a provider on the loopback, which tells programs where its keys are and what they are. It ends with the test.
type Issuer struct {
	*httptest.Server
	Key   *rsa.PrivateKey
	Asked atomic.Int32 // for its keys
	Down  atomic.Bool
	// Minimal leaves ann's name out of the ID tokens of a sign-in, so that only UserInfo has it.
	Minimal atomic.Bool

	t    testing.TB
	used *sync.Map // refresh tokens
}

// New starts an Issuer.
func New(t testing.TB) *Issuer {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	i := &Issuer{t: t, Key: key, used: new(sync.Map)}
	answers := map[string]func() any{
		"/.well-known/openid-configuration": func() any {
			return map[string]any{
				"authorization_endpoint": i.URL + "/authorize", "token_endpoint": i.URL + "/token", "userinfo_endpoint": i.URL + "/userinfo",
				"issuer": i.URL, "jwks_uri": i.URL + "/keys", "id_token_signing_alg_values_supported": []string{"RS256"},
			}
		},
		"/keys": func() any {
			i.Asked.Add(1)
			return jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "1", Algorithm: "RS256", Use: "sig"}}}
		},
	}
	i.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !i.Down.Load() && i.serveSignIn(w, r) {
			return
		}
		answer, known := answers[r.URL.Path]
		if !known || i.Down.Load() {
			http.Error(w, "no", http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer())
	}))
	t.Cleanup(i.Close)
	return i
}

// Token returns an ID token of ann's for the audience rowel, good for an hour, with some claims changed.
func (i *Issuer) Token(changed map[string]any) string {
	i.t.Helper()
	return i.Forge(i.Key, jose.RS256, changed)
}

// Forge returns the same signed with another key, or in another way.
func (i *Issuer) Forge(key any, algorithm jose.SignatureAlgorithm, changed map[string]any) string {
	i.t.Helper()
	claims := map[string]any{
		"iss": i.URL, "aud": "rowel", "sub": "4711", "preferred_username": "ann", "exp": time.Now().Add(time.Hour).Unix(),
	}
	maps.Copy(claims, changed)
	text, err := json.Marshal(claims)
	if err != nil {
		i.t.Fatal(err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: jose.JSONWebKey{Key: key, KeyID: "1"}}, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	signed, err := signer.Sign(text)
	if err != nil {
		i.t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return token
}

// AccessToken returns a token for which UserInfo answers with ann's claims, some of them changed.
func (i *Issuer) AccessToken(changed map[string]any) string {
	claims := map[string]any{"sub": "4711", "preferred_username": "ann"}
	maps.Copy(claims, changed)
	text, _ := json.Marshal(claims) // a test's values are plain
	return "a.b." + base64.RawURLEncoding.EncodeToString(text)
}

// serveSignIn signs ann in by the authorization code flow with PKCE. Her token is larger than one cookie. With the
// scope offline_access, she also gets a refresh token. Any that begins with "refresh" is accepted, once.
func (i *Issuer) serveSignIn(w http.ResponseWriter, r *http.Request) bool {
	challenge, rest, _ := strings.Cut(r.FormValue("code"), " ")
	nonce, scopes, _ := strings.Cut(rest, " ")
	w.Header().Set("Content-Type", "application/json")
	claims := map[string]any{}
	if i.Minimal.Load() {
		claims["preferred_username"] = nil
	}
	switch {
	case r.URL.Path == "/userinfo":
		info, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer a.b."))
		if err != nil {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write(info)
	case r.URL.Path == "/authorize":
		code := r.FormValue("code_challenge") + " " + r.FormValue("nonce") + " " + r.FormValue("scope")
		answer := url.Values{"state": {r.FormValue("state")}, "code": {code}}
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+answer.Encode(), http.StatusFound)
	case r.URL.Path == "/token" && challenge == oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")):
		claims["nonce"], claims["groups"] = nonce, strings.Repeat("g", 4096)
		answer := map[string]string{"access_token": i.AccessToken(nil), "id_token": i.Token(claims)}
		if strings.Contains(scopes, "offline_access") {
			answer["refresh_token"] = "refresh-" + nonce
		}
		_ = json.NewEncoder(w).Encode(answer)
	case r.URL.Path == "/token" && r.FormValue("grant_type") == "refresh_token":
		refresh := r.FormValue("refresh_token")
		answer := map[string]string{"access_token": i.AccessToken(nil), "id_token": i.Token(claims), "refresh_token": refresh + "+"}
		if _, used := i.used.LoadOrStore(refresh, true); used || !strings.HasPrefix(refresh, "refresh") {
			answer = map[string]string{"error": "invalid_grant"}
			w.WriteHeader(http.StatusBadRequest)
		}
		_ = json.NewEncoder(w).Encode(answer)
	default:
		return false
	}
	return true
}
