package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Web configures "rowel web", which also reads Name, Log and OIDC.
type Web struct {
	Listen string `hcl:"listen"` // empty: DefaultWebListen
	URL    string `hcl:"url"`    // that users open
	Cert   string `hcl:"cert"`   // PEM files for HTTPS
	Key    string `hcl:"key"`

	Controllers []string `hcl:"controllers"` // empty: as for any command
	CA          string   `hcl:"ca"`          // the cluster's

	OIDCSecretFile string   `hcl:"oidc_secret_file"` // empty: a public client
	OIDCScopes     []string `hcl:"oidc_scopes"`      // empty: profile and email; openid is always added
	OIDCParameters []string `hcl:"oidc_parameters"`  // NAME=VALUE, added to the authorization request

	TrustedProxies []string `hcl:"trusted_proxies"` // addresses and networks; see Proxies

	JWTKeyFile string `hcl:"jwt_key_file"` // with which portals sign tokens
	NodeCert   string `hcl:"node_cert"`    // an agent certificate, for the users of those tokens
	NodeKey    string `hcl:"node_key"`
}

// DefaultWebListen has slurmrestd's port.
const DefaultWebListen = "127.0.0.1:6820"

// pathPrefix matches the paths that need no escaping in an address, a cookie or a page.
const pathPrefix = `^(/[\w~-][\w~.-]*)*`

func (k *checker) web() {
	w := k.Web
	if _, _, err := net.SplitHostPort(w.Listen); w.Listen != "" && err != nil {
		k.addf("web.listen", "%.200q must be HOST:PORT, such as %s", w.Listen, DefaultWebListen)
	} else if w.Listen != "" && w.Cert == "" && !isLoopback(w.Listen) {
		k.addf("web.listen", "TLS is required on %.200q: set web.cert and web.key, or listen on 127.0.0.1", w.Listen)
	}
	if u, err := url.Parse(w.URL); w.URL != "" && (err != nil || u.Hostname() == "" ||
		strings.TrimSuffix(w.URL, "/") != u.Scheme+"://"+u.Host+regexp.MustCompile(pathPrefix).FindString(u.Path) ||
		u.Scheme != "https" && (u.Scheme != "http" || !isLoopback(u.Host))) {
		k.addf("web.url", "%.200q must be https://HOST[:PORT][/PATH], with only letters, digits and _~.- in the parts of the path", w.URL)
	}
	if (w.Cert == "") != (w.Key == "") {
		k.addf("web", "set both cert and key, or neither")
	}
	if w.NodeCert+w.NodeKey != "" && (w.NodeCert == "" || w.NodeKey == "" || w.CA == "" || w.JWTKeyFile == "") {
		k.addf("web", "node_cert and node_key require each other, ca and jwt_key_file")
	}
	if _, err := w.Proxies(); err != nil {
		k.addf("web.trusted_proxies", "%v", err)
	}
	k.signOn()
}

// Proxies returns TrustedProxies as networks.
func (w Web) Proxies() (networks []netip.Prefix, _ error) {
	for _, text := range w.TrustedProxies {
		network, err := netip.ParsePrefix(text)
		if address, notOne := netip.ParseAddr(text); notOne == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%.200q must be an IP address or a network, such as 127.0.0.1 or 10.0.0.0/8", text)
		}
		networks = append(networks, network)
	}
	return networks, nil
}

func (k *checker) signOn() {
	w := k.Web
	if w.OIDCSecretFile != "" && k.OIDC.Issuer == "" {
		k.addf("web.oidc_secret_file", "requires oidc.issuer")
	}
	if len(w.OIDCScopes)+len(w.OIDCParameters) > 0 && k.OIDC.Issuer == "" {
		k.addf("web", "oidc_scopes and oidc_parameters require oidc.issuer")
	}
	for _, scope := range w.OIDCScopes {
		if scope == "" || strings.ContainsFunc(scope, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }) {
			k.addf("web.oidc_scopes", `%.200q must be one scope: write a list, such as ["profile", "offline_access"]`, scope)
		}
	}
	own := strings.Fields("client_id redirect_uri response_type response_mode scope state nonce code_challenge code_challenge_method")
	for _, parameter := range w.OIDCParameters {
		if name, _, found := strings.Cut(parameter, "="); !found || name == "" || slices.Contains(own, name) {
			k.addf("web.oidc_parameters", "%.200q must be NAME=VALUE, and the name none of %s", parameter, strings.Join(own, ", "))
		}
	}
}
