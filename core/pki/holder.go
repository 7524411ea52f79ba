package pki

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Role says what the holder of a certificate is.
type Role string

// The roles.
const (
	Controller Role = "controller" // speaks Raft, and for whoever asked it
	Agent      Role = "agent"      // runs jobs on the node of its name
	User       Role = "user"       // a person, or a program of theirs
)

// Roles returns every role.
func Roles() []Role { return []Role{Controller, Agent, User} }

// Holder is whom a certificate names.
type Holder struct {
	Cluster string // the human name
	Role    Role
	Name    string // of the controller, node or user
}

// String returns the holder in words.
func (h Holder) String() string { return fmt.Sprintf("%s %s of cluster %s", h.Role, h.Name, h.Cluster) }

const scheme = "spiffe"

// uri returns the holder as certificates write it.
func (h Holder) uri() *url.URL {
	return &url.URL{Scheme: scheme, Host: h.Cluster, Path: "/" + string(h.Role) + "/" + h.Name}
}

// Validate returns an Invalid error for a holder that no certificate can name.
func (h Holder) Validate() error {
	switch {
	case !slices.Contains(Roles(), h.Role):
		return core.Errorf(core.Invalid, "invalid certificate role %.80q: valid roles are %s, %s, %s", h.Role, Controller, Agent, User)
	case core.ValidateNodeName(h.Cluster) != nil:
		return core.Errorf(core.Invalid, "invalid cluster name %.80q", h.Cluster)
	case h.Role != User && core.ValidateNodeName(h.Name) != nil, !isUserName(h.Name):
		return core.Errorf(core.Invalid, "%.80q is not a valid %s name", h.Name, h.Role)
	}
	return nil
}

// isUserName takes what accounts are called, also those of directories: alice@example.org.
func isUserName(name string) bool {
	return name != "" && len(name) <= core.MaxNameBytes && !strings.ContainsFunc(name, func(r rune) bool {
		return r <= ' ' || r == '/' || r == '\\' || r > '~'
	})
}

// HolderOf returns whom a certificate names, or why it names nobody of any cluster. It does
// not judge who signed it.
func HolderOf(cert *x509.Certificate) (Holder, error) {
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != scheme {
		return Holder{}, core.Errorf(core.Denied, "the certificate of %q must have exactly one URI spiffe://CLUSTER/ROLE/NAME: issue one with rowel tls issue", cert.Subject.CommonName)
	}
	uri := cert.URIs[0]
	role, name, _ := strings.Cut(strings.TrimPrefix(uri.Path, "/"), "/")
	h := Holder{Cluster: uri.Host, Role: Role(role), Name: name}
	if h.Validate() != nil || *h.uri() != *uri {
		return Holder{}, core.Errorf(core.Denied, "the certificate's URI %.200q is not spiffe://CLUSTER/ROLE/NAME, with the role %s, %s or %s", uri, Controller, Agent, User)
	}
	return h, nil
}
