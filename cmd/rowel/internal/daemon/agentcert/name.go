package agentcert

import (
	"errors"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/enrol"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// ErrRenamed says that an agent has enrolled under another name than it has started with, and must start again.
var ErrRenamed = errors.New("enrolled under another name")

// choosesName reports whether an agent gets its name from its host name and its join token.
func choosesName(c *config.Config) bool {
	return c.TLS.JoinTokenFile != "" && c.TLS.Cert == "" && !c.Sets("name")
}

// UseEnrolledName gives a configuration the name under which its agent has enrolled. Without shared settings, a host
// name that differs from it by more than a domain is that of a new node, as on a cloned disk.
func UseEnrolledName(c *config.Config) {
	if !choosesName(c) {
		return
	}
	text, _ := inputfile.ReadSmallText(pki.EnrolledFiles("", c.AgentTLSState()).Cert) // it may not have enrolled yet
	certs, _ := pki.ReadCertificates(text)
	if len(certs) == 0 {
		return
	}
	name := pki.Describe(certs[0]).Name
	if c.SharedSettings || enrol.ShortName(name) == enrol.ShortName(c.Name) {
		c.Name = name
	}
}

// firstNames returns those to try at the start. It reads the host name again, which DHCP may set late.
func firstNames(c *config.Config) []string {
	host := config.Default().Name
	switch {
	case !choosesName(c):
		return []string{c.Name}
	case c.Name != host && enrol.ShortName(c.Name) == enrol.ShortName(host):
		return append([]string{c.Name}, enrol.Names(host)...)
	}
	return enrol.Names(host)
}
