package rpc

import (
	"strings"
	"testing"
)

// Tokens are parsed before the client is authenticated.
func FuzzParseToken(f *testing.F) {
	f.Add(NewToken(strings.Repeat("ab", 32)).String())
	f.Add("rowel_a_b_c")
	f.Add("____")
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := ParseToken(text); err == nil && s.String() != strings.TrimSpace(text) {
			t.Errorf("%q is read as %q", text, s)
		}
	})
}
