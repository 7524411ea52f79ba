package config

import (
	"net/url"
	"strings"
)

// OIDC says whose ID tokens people may show to a controller; without an Issuer nobody's.
type OIDC struct {
	Issuer    string `hcl:"issuer"`
	Audience  string `hcl:"audience"`
	UserClaim string `hcl:"user_claim"`

	UserDomain          string `hcl:"user_domain"`
	UserMapFile         string `hcl:"user_map_file"`
	AssumeEmailVerified bool   `hcl:"assume_email_verified"`
	RequiredClaim       string `hcl:"required_claim"` // NAME=VALUE
}

func (k *checker) oidc() {
	o := k.OIDC
	if o.Issuer == "" {
		if o.Audience != "" {
			k.addf("oidc.audience", "requires oidc.issuer")
		}
		if o.UserDomain != "" || o.UserMapFile != "" || o.AssumeEmailVerified || o.RequiredClaim != "" {
			k.addf("oidc", "user_domain, user_map_file, required_claim and assume_email_verified require oidc.issuer")
		}
		return
	}
	if name, value, _ := strings.Cut(o.RequiredClaim, "="); o.RequiredClaim != "" &&
		(name == "" || value == "" || strings.TrimSpace(name)+"="+strings.TrimSpace(value) != o.RequiredClaim) {
		k.addf("oidc.required_claim", "%.200q must be NAME=VALUE, such as hd=example.org", o.RequiredClaim)
	}
	issuer, err := url.Parse(o.Issuer)
	if err != nil || issuer.Host == "" || issuer.Scheme != "https" && (issuer.Scheme != "http" || !isLoopback(issuer.Host)) {
		k.addf("oidc.issuer", "%.200q must be the provider's URL, beginning with https://", o.Issuer)
	}
	if o.Audience == "" {
		k.addf("oidc.audience", "must be the client ID that the provider issues this cluster's tokens for")
	}
	k.notEmpty("oidc.user_claim", o.UserClaim)
	if strings.ContainsFunc(o.UserDomain, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("@*,/", r) }) {
		k.addf("oidc.user_domain", "%.200q must be one domain, such as example.org; list other users in oidc.user_map_file", o.UserDomain)
	}
	if o.AssumeEmailVerified && o.UserClaim != "email" {
		k.addf("oidc.assume_email_verified", `requires user_claim = "email"`)
	}
	if !k.TLS.Enabled() && k.Web.CA == "" {
		k.addf("oidc", "requires a tls block: tokens are never sent unencrypted")
	}
}
