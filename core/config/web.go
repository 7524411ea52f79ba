package config

import (
	"net"
	"net/url"
	"regexp"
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

	OIDCSecretFile string `hcl:"oidc_secret_file"` // empty: a public client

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
	if w.OIDCSecretFile != "" && k.OIDC.Issuer == "" {
		k.addf("web.oidc_secret_file", "requires oidc.issuer")
	}
}
