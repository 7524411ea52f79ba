package pki

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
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
	// State is a writable directory for a renewed certificate and for CAs learned from the controllers. It may be
	// empty. With it, CA is optional.
	State string
}

// Credentials are what a process shows and knows others by. They follow their files: new
// connections use what was read last, open ones go on.
type Credentials struct {
	files   Files
	cluster string
	holder  Holder // for good
	current atomic.Pointer[material]

	reading   sync.Mutex                    // held while current is replaced
	automatic atomic.Bool                   // see SetAutomatic
	revoked   *func(core.Certificate) error // see RefuseRevoked; may be nil. A pointer keeps Credentials comparable
}

// material is what the files said at one time.
type material struct {
	trust    *Trust
	own      tls.Certificate // with its whole path: who has only the fingerprint of the root needs it
	seen     string          // the files' stamps
	replaced chan struct{}   // closed when the files have been read again

	validFrom, validUntil time.Time // of the whole path
}

// Open reads the credentials of a process that has a name and one of these roles in a cluster.
func Open(files Files, cluster, name string, roles ...Role) (*Credentials, error) {
	c := &Credentials{files: files, cluster: cluster}
	m, holder, err := c.read()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(roles, holder.Role) || holder.Name != name {
		return nil, core.Errorf(core.Invalid, "%s is the certificate of %s, but this is %s %s", files.Cert, holder, roles[0], name)
	}
	c.holder = holder
	c.current.Store(m)
	return c, nil
}

// Holder returns whom the process's own certificate names.
func (c *Credentials) Holder() Holder { return c.holder }

// Expiry returns until when the process's own certificate is valid.
func (c *Credentials) Expiry() time.Time { return c.current.Load().own.Leaf.NotAfter }

// Leaf returns the process's own certificate.
func (c *Credentials) Leaf() *x509.Certificate { return c.current.Load().own.Leaf }

// Certificate describes the process's own certificate.
func (c *Credentials) Certificate() core.Certificate { return Describe(c.Leaf()) }

// Changed returns a channel that closes when the files have next been read.
func (c *Credentials) Changed() <-chan struct{} { return c.current.Load().replaced }

// SetAutomatic says whether the certificate is being renewed automatically, which delays the warning about its expiry.
func (c *Credentials) SetAutomatic(automatic bool) { c.automatic.Store(automatic) }

// RefuseRevoked makes the configurations of Client and Peers refuse the controllers for which check returns an error.
// Call it before either is used.
func (c *Credentials) RefuseRevoked(check func(core.Certificate) error) { c.revoked = &check }

// CheckRevoked applies the check of RefuseRevoked to a certificate.
func (c *Credentials) CheckRevoked(cert *x509.Certificate) error {
	if c.revoked == nil || *c.revoked == nil {
		return nil
	}
	return (*c.revoked)(Describe(cert))
}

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
	config := client(c.Trust, c.own)
	verify := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		return c.CheckRevoked(state.PeerCertificates[0])
	}
	return config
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
			if err = only(Controller, holder, err); err == nil {
				err = c.CheckRevoked(state.PeerCertificates[0])
			}
			if err != nil {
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
	return true, c.Reread()
}

// Reread is Reload for files that the caller has just written.
func (c *Credentials) Reread() error {
	c.reading.Lock()
	defer c.reading.Unlock()
	m, holder, err := c.read()
	if err == nil && holder != c.holder {
		err = core.Errorf(core.Invalid, "%s is now the certificate of %s, but this is %s", c.files.Cert, holder, c.holder)
	}
	if err != nil {
		return err
	}
	close(c.current.Swap(m).replaced)
	return nil
}

// read takes the configured certificate or the renewed one in the state directory, whichever is valid and newer.
func (c *Credentials) read() (*material, Holder, error) {
	seen := stamp(c.files)
	trust, err := c.files.readTrust(c.cluster)
	if err != nil {
		return nil, Holder{}, err
	}
	m, holder, err := c.readOwn(c.files.Cert, trust)
	renewed, same, unusable := c.readOwn(c.files.state(renewedFile), trust)
	if unusable == nil && (err != nil || same == holder && !renewed.own.Leaf.NotBefore.Before(m.own.Leaf.NotBefore)) {
		m, holder, err = renewed, same, nil
	}
	if err != nil {
		return nil, Holder{}, err
	}
	m.seen, m.replaced = seen, make(chan struct{})
	return m, holder, nil
}

func (c *Credentials) readOwn(path string, trust *Trust) (m *material, _ Holder, err error) {
	m = &material{trust: trust}
	if m.own, err = inputfile.ReadKeyPair(path, c.files.Key); err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "read certificate %s and key %s: %w", path, c.files.Key, err)
	}
	holder, err := m.complete()
	if c.cluster != "" && holder.Cluster != "" && holder.Cluster != c.cluster {
		return nil, Holder{}, core.Errorf(core.Invalid, "%s is the certificate of %s, but the configured cluster is %s: configure cluster %s, or issue another certificate",
			path, holder, c.cluster, holder.Cluster)
	}
	if err != nil {
		return nil, Holder{}, core.Errorf(core.Invalid, "%s: %w", path, err)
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
	m.validFrom, m.validUntil = chain[0].NotBefore, chain[0].NotAfter
	for _, cert := range path {
		m.own.Certificate = append(m.own.Certificate, cert.Raw)
		if cert.NotBefore.After(m.validFrom) {
			m.validFrom = cert.NotBefore
		}
		if cert.NotAfter.Before(m.validUntil) {
			m.validUntil = cert.NotAfter
		}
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
