package oidc

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// TokenSeparator joins an ID token and the access token with which a Provider asks UserInfo. No ID token contains it.
const TokenSeparator = "~"

// NeedsUserInfo reports whether an ID token lacks a claim that the configuration depends on.
func (c Config) NeedsUserInfo(claims map[string]any) bool {
	required, _, _ := strings.Cut(c.RequiredClaim, "=")
	lacksRequired := required != "" && claimAt(claims, required) == nil
	lacksVerification := claims["email_verified"] == nil && claims["xms_edov"] == nil
	needsVerification := c.UserClaim == "email" && !c.AssumeEmailVerified
	return claims[c.UserClaim] == nil || lacksRequired || (needsVerification && lacksVerification)
}

// claimAt returns the claim of a name or, if there is none, at a path such as realm_access.roles.
func claimAt(claims map[string]any, name string) any {
	if value, found := claims[name]; found {
		return value
	}
	for at, letter := range name { // the parts may have dots themselves
		if nested, isObject := claims[name[:at]].(map[string]any); letter == '.' && isObject {
			return claimAt(nested, name[at+1:])
		}
	}
	return nil
}

// hasValue reports whether a claim is a string, boolean or number with a text, or a list that has one.
func hasValue(claim any, text string) bool {
	switch value := claim.(type) {
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hasValue(item, text) })
	case bool:
		return strconv.FormatBool(value) == text
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64) == text
	}
	return claim == text
}

func (c Config) checkRequiredClaim(claims map[string]any) error {
	name, value, required := strings.Cut(c.RequiredClaim, "=")
	if !required || hasValue(claimAt(claims, name), value) {
		return nil
	}
	return core.Errorf(core.Denied, "not authenticated: oidc.required_claim requires %s; sign in with such an account", c.RequiredClaim)
}
