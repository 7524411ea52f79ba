package oidc

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

type claims = map[string]any

func TestClaimsComeFromTheIDTokenOrItsUserInfo(t *testing.T) {
	i := oidctest.New(t)
	both := func(id, info claims) string { return i.Token(id) + TokenSeparator + i.AccessToken(info) }
	const name, hd = "preferred_username", "hd=example.org"
	unnamed := claims{name: nil}
	for _, tc := range []struct {
		name, claim, required, token string
		want                         string // empty: denied
	}{
		{"the required claim", name, hd, i.Token(claims{"hd": "example.org"}), "ann"},
		{"in a list", name, "groups=hpc", i.Token(claims{"groups": []any{claims{}, "hpc"}}), "ann"},
		{"not in the list", name, "groups=hpc", i.Token(claims{"groups": []string{"hpc-former"}}), ""},
		{"without it", name, hd, i.Token(nil), ""},
		{"another value", name, hd, i.Token(claims{"hd": "example.com"}), ""},
		{"an object", name, hd, i.Token(claims{"hd": claims{}}), ""},
		{"only in UserInfo", name, hd, both(nil, claims{"hd": "example.org"}), "ann"},
		{"in neither", name, hd, both(nil, nil), ""},
		{"UserInfo does not override", name, hd, both(claims{name: nil, "hd": "example.com"}, claims{"hd": "example.org"}), ""},
		{"the name in UserInfo", name, "", both(unnamed, nil), "ann"},
		{"no access token", name, "", i.Token(unnamed), ""},
		{"another user's access token", name, "", both(unnamed, claims{"sub": "1", name: "bob"}), ""},
		{"no subject", name, "", both(claims{name: nil, "sub": ""}, claims{"sub": ""}), ""},
		{"an invalid access token", name, "", i.Token(unnamed) + TokenSeparator + "!", ""},
		{"an access token alone", name, "", TokenSeparator + i.AccessToken(nil), ""},
		{"a verified address", "email", "", both(nil, claims{"email": "ann@a", "email_verified": true}), "ann@a"},
		{"an unverified address", "email", "", both(nil, claims{"email": "ann@a"}), ""},
		{"another verified address", "email", "", both(claims{"email": "bob@a"}, claims{"email": "ann@a", "email_verified": true}), ""},
	} {
		p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: tc.claim, RequiredClaim: tc.required})
		if user, err := p.User(t.Context(), tc.token); user != tc.want || user == "" && core.KindOf(err) != core.Denied {
			t.Errorf("%s: got %q, %v, want %q", tc.name, user, err, tc.want)
		}
	}
}

func TestOutageOfUserInfoRefusesNoTokenForGood(t *testing.T) {
	i := oidctest.New(t)
	p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: "nickname"})
	token := func(name string) string {
		return i.Token(nil) + TokenSeparator + i.AccessToken(claims{"nickname": name})
	}
	known, fresh := token("ann"), token("annie")
	if user, err := p.User(t.Context(), known); user != "ann" {
		t.Fatalf("before the outage: %q, %v", user, err)
	}
	i.Down.Store(true)
	if user, err := p.User(t.Context(), known); user != "ann" {
		t.Errorf("a known token: %q, %v", user, err)
	}
	if _, err := p.User(t.Context(), fresh); core.KindOf(err) != core.Unavailable {
		t.Errorf("a new token: %v", err)
	}
	i.Down.Store(false)
	if user, err := p.User(t.Context(), fresh); user != "annie" {
		t.Errorf("after the outage: %q, %v", user, err)
	}
}

func TestRequiredClaimMayHaveAnyTypeAndPlace(t *testing.T) {
	given := claims{
		"hpc": true, "level": 3.0, "ids": []any{7.0, false}, "https://example.org/group": "hpc",
		"realm_access": claims{"roles": []any{"hpc"}}, "resource_access": claims{"rowel.web": claims{"roles": []any{"admin"}}},
	}
	for required, want := range map[string]bool{
		"hpc=true": true, "hpc=false": false, "level=3": true, "level=30": false, "ids=7": true, "ids=false": true, "ids=8": false,
		"https://example.org/group=hpc": true, "realm_access.roles=hpc": true, "realm_access.roles=admin": false,
		"resource_access.rowel.web.roles=admin": true, "realm_access=hpc": false, "hpc.more=true": false, "missing=": false,
	} {
		config := Config{RequiredClaim: required, UserClaim: "hpc"}
		if err := config.checkRequiredClaim(given); (err == nil) != want || want && config.NeedsUserInfo(given) {
			t.Errorf("%s: got %v, and it needs UserInfo: %v", required, err, config.NeedsUserInfo(given))
		}
	}
}
