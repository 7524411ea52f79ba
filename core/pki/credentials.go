package pki

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Files are where a process finds its credentials, as PEM.
type Files struct {
	CA   string // the authorities that count; two while one takes over from the other
	Cert string // its own certificate, and those between it and the authority's
	Key  string
}

// Credentials are what a process shows and knows others by. They follow their files: new
// connections use what was read last, open ones go on.
type Credentials struct {
	files   Files
	cluster string
	holder  Holder // for good
	current atomic.Pointer[material]
}

// material is what the files said at one time.
type material struct {
	trust *Trust
	own   tls.Certificate // with its whole path: who has only the fingerprint of the root needs it
	seen  string          // the files' stamps
}

// Open reads the credentials of a process that has a name and one of these roles in a cluster.
func Open(files Files, cluster, name string, roles ...Role) (*Credentials, error) {
	c := &Credentials{files: files, cluster: cluster}
	m, holder, err := c.read()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(roles, holder.Role) || holder.Name != name {
		return nil, core.Errorf(core.Invalid, "%s is the certificate of %s, and this is %s %s", files.Cert, holder, roles[0], name)
	}
	c.holder = holder
	c.current.Store(m)
	return c, nil
}

// Holder returns whom the process's own certificate names.
func (c *Credentials) Holder() Holder { return c.holder }

// Expiry returns until when the process's own certificate is valid.
func (c *Credentials) Expiry() time.Time { return c.current.Load().own.Leaf.NotAfter }

// Trust returns by whom others are known now: another one after the files were read again.
func (c *Credentials) Trust() *Trust { return c.current.Load().trust }

// Verify returns whom the certificates that a client has shown name: see Trust.Verify.
func (c *Credentials) Verify(chain []*x509.Certificate) (Holder, error) {
	return c.current.Load().trust.Verify(chain, x509.ExtKeyUsageClientAuth)
}

// Root returns the certificate of the authority that signed the process's own.
func (c *Credentials) Root() *x509.Certificate {
	chain := c.current.Load().own.Certificate
	root, err := x509.ParseCertificate(chain[len(chain)-1])
	if err != nil {
		panic(fmt.Sprintf("pki: a certificate that was verified cannot be read: %v", err))
	}
	return root
}

// Authorities returns the certificates that count, as PEM.
func (c *Credentials) Authorities() []byte {
	var text []byte
	for _, root := range c.current.Load().trust.Roots {
		text = append(text, encodeCertificate(root.Raw)...)
	}
	return text
}

// Client returns the configuration of connections to controllers, for an API or for Raft.
func (c *Credentials) Client() *tls.Config {
	return client(func() *Trust { return c.current.Load().trust }, c.own)
}

// Server returns the configuration of a listener whose clients may show a certificate. What
// they show is for Verify to judge, so that who is refused can be told why.
func (c *Credentials) Server(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             protocols,
		ClientAuth:             tls.RequestClientCert,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.own(), nil },
		SessionTicketsDisabled: true, // what a ticket brings back was judged by older files
	}
}

// Peers returns the configuration of a listener for controllers alone. refused hears of
// others, with their address.
func (c *Credentials) Peers(refused func(address string, err error)) *tls.Config {
	config := c.Server()
	config.ClientAuth = tls.RequireAnyClientCert
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		own := config.Clone()
		own.GetConfigForClient = nil
		own.VerifyConnection = func(state tls.ConnectionState) error {
			holder, err := c.Verify(state.PeerCertificates)
			if err = only(Controller, holder, err); err != nil {
				refused(hello.Conn.RemoteAddr().String(), err)
			}
			return err
		}
		return own, nil
	}
	return config
}

func (c *Credentials) own() *tls.Certificate { return &c.current.Load().own }

// Reload reads the files if they have changed, and reports whether they had. After an error
// what was read before still counts.
func (c *Credentials) Reload() (changed bool, err error) {
	if stamp(c.files) == c.current.Load().seen {
		return false, nil
	}
	m, holder, err := c.read()
	if err == nil && holder != c.holder {
		err = core.Errorf(core.Invalid, "%s is the certificate of %s now, and this is %s", c.files.Cert, holder, c.holder)
	}
	if err != nil {
		return true, err
	}
	c.current.Store(m)
	return true, nil
}

func (c *Credentials) read() (*material, Holder, error) {
	m := &material{seen: stamp(c.files)}
	authorities, err := inputfile.ReadSmall(c.files.CA)
	if err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "read the authorities: %w", err)
	}
	if m.trust, err = ReadTrust(c.cluster, authorities); err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "%s: %w", c.files.CA, err)
	}
	if m.own, err = inputfile.ReadKeyPair(c.files.Cert, c.files.Key); err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "read certificate %s and key %s: %w", c.files.Cert, c.files.Key, err)
	}
	holder, err := m.complete()
	if c.cluster != "" && holder.Cluster != "" && holder.Cluster != c.cluster {
		return nil, Holder{}, core.Errorf(core.Invalid, "%s is the certificate of %s, and this is of cluster %s: configure cluster %s, or issue another certificate",
			c.files.Cert, holder, c.cluster, holder.Cluster)
	}
	if err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "%s: %w", c.files.Cert, err)
	}
	return m, holder, nil
}

// complete judges the process's own certificate as others will, and adds the path to its
// root.
func (m *material) complete() (Holder, error) {
	var chain []*x509.Certificate
	for _, der := range m.own.Certificate {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return Holder{}, err
		}
		chain = append(chain, cert)
	}
	holder, err := m.trust.Verify(chain, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return holder, err
	}
	path, err := m.trust.path(chain, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return Holder{}, err
	}
	m.own.Leaf, m.own.Certificate = chain[0], nil
	for _, cert := range path {
		m.own.Certificate = append(m.own.Certificate, cert.Raw)
	}
	return holder, nil
}

// stamp tells whether files are still those that were read.
func stamp(files Files) string {
	text := ""
	for _, path := range []string{files.CA, files.Cert, files.Key} {
		if info, err := os.Stat(path); err == nil {
			text += fmt.Sprint(info.Size(), info.ModTime().UnixNano(), " ")
		} else {
			text += "gone "
		}
	}
	return text
}
