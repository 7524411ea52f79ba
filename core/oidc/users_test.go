package oidc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/oidc/oidctest"
)

const sampleUserMap = "\ufeff# staff\r\nAnn.Lee@example.org  alee # physics\r\n\r\nguest@other.example\tvisitor\r\nAbC42 bob\r\n"

func writeUserMap(t *testing.T, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestNamesMapToAccounts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	writeUserMap(t, file, sampleUserMap)
	const refused = ""
	for config, want := range map[Config]map[string]string{
		{}: {"Ann@example.org": "Ann@example.org", "ann": "ann"},
		{UserDomain: "Example.org"}: {
			"ann@example.org": "ann", "Ann@EXAMPLE.ORG": "ann", "\u212aim@example.org": "\u212aim",
			"ann": refused, "@example.org": refused, "ann@other.example": refused, "ann@sub.example.org": refused,
			"ann@example.org.other.example": refused, "ann@other.example@example.org": refused, "ann@notexample.org": refused,
		},
		{UserMapFile: file}: {
			"ann.lee@example.org": "alee", "Guest@other.example": "visitor", "AbC42": "bob", "abc42": refused, "bob": refused,
		},
		{UserDomain: "example.org", UserMapFile: file}: {
			"ann.lee@example.org": "alee", "kim@example.org": "kim", "guest@other.example": "visitor", "kim@other.example": refused,
		},
	} {
		for name, account := range want {
			got, err := New(config).account(name)
			if got != account || account == refused && core.KindOf(err) != core.Denied {
				t.Errorf("%+v: %q is %q, %v; want %q", config, name, got, err, account)
			}
		}
	}
}

func TestUserMapFollowsItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	p := New(Config{UserDomain: "example.org", UserMapFile: file})
	if p.CheckUserMap() == nil {
		t.Error("a missing file is accepted")
	}
	for _, step := range [][2]string{
		{"ann@example.org alee", "alee"},
		{"ann@example.org annlee", "annlee"},
		{"\nann@example.org,alee", "line 2"},
		{"ann@example.org a\nANN@example.org b", "line 2"},
		{"ann@example.org # alee", "line 1"},
		{`"ann@example.org" alee`, "line 1"},
		{"", "ann"},
	} {
		writeUserMap(t, file, step[0]+strings.Repeat("\n", len(step[1]))) // the size differs even if the time does not
		got, err := p.account("ann@example.org")
		if got != step[1] && (core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), step[1])) {
			t.Errorf("%q: got %q, %v; want %q", step[0], got, err, step[1])
		}
	}
}

func TestAddressMustBeVerified(t *testing.T) {
	i := oidctest.New(t)
	for _, tc := range []struct {
		claim            string
		value            any
		assume, accepted bool
	}{
		{"email_verified", true, false, true},
		{"email_verified", "true", false, true},
		{"email_verified", "false", false, false},
		{"xms_edov", true, false, true},
		{"xms_edov", false, true, false},
		{"other", true, false, false},
		{"other", true, true, true},
		{"email_verified", false, true, false},
	} {
		p := New(Config{Issuer: i.URL, Audience: "rowel", UserClaim: "email", UserDomain: "example.org", AssumeEmailVerified: tc.assume})
		user, err := p.User(t.Context(), i.Token(map[string]any{"email": "ann@example.org", tc.claim: tc.value}))
		if (user == "ann") != tc.accepted || (err == nil) != tc.accepted {
			t.Errorf("%+v: %q, %v", tc, user, err)
		}
	}
}

func FuzzUserMap(f *testing.F) {
	f.Add([]byte(sampleUserMap))
	f.Add([]byte("a\rb #\n# c"))
	f.Fuzz(func(t *testing.T, text []byte) {
		accounts, _ := parseUserMap(text)
		for name, account := range accounts {
			if name == "" || account == "" || !strings.Contains(string(text), account) {
				t.Errorf("%q maps %q to %q", text, name, account)
			}
		}
	})
}
