// Package slurmjwt gives an API token the form of a JSON Web Token, because clients of slurmrestd read the user and the
// expiry from theirs. The API token takes the place of the signature. Nothing trusts the claims.
package slurmjwt

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// Wrap returns the JWT form of an API token.
func Wrap(secret, user string, issued, expires time.Time) string {
	claims, _ := json.Marshal(map[string]any{"exp": expires.Unix(), "iat": issued.Unix(), "sun": user}) // plain values
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims) + "." + encode([]byte(secret))
}

// Unwrap returns the API token in a result of Wrap, and any other text unchanged.
func Unwrap(token string) string {
	if parts := strings.SplitN(token, ".", 4); len(parts) == 3 {
		if secret, err := base64.RawURLEncoding.DecodeString(parts[2]); err == nil && strings.HasPrefix(string(secret), "rowel_") {
			return string(secret)
		}
	}
	return token
}
