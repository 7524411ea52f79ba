package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Trust is by whom others are known.
type Trust struct {
	Cluster string // whose certificates count; empty: of any cluster
	Roots   []*x509.Certificate
	// Pin is the fingerprint of the root that counts if Roots are not known yet, or its first
	// half at least: controllers send theirs along.
	Pin string
}

// ReadTrust takes the authorities' certificates, as PEM.
func ReadTrust(cluster string, authorities []byte) (*Trust, error) {
	roots, err := ReadCertificates(authorities)
	if err != nil {
		return nil, err
	}
	return &Trust{Cluster: cluster, Roots: roots}, nil
}

// Verify returns whom a chain of certificates names, its holder's first, or a Denied error
// that says what is wrong with it. That they have the key, TLS has made sure.
func (t *Trust) Verify(chain []*x509.Certificate, use x509.ExtKeyUsage) (Holder, error) {
	if len(chain) == 0 {
		return Holder{}, core.Errorf(core.Denied, "no certificate was presented")
	}
	if _, err := t.path(chain, use); err != nil {
		return Holder{}, err
	}
	holder, err := HolderOf(chain[0])
	if err == nil && t.Cluster != "" && holder.Cluster != t.Cluster {
		err = core.Errorf(core.Denied, "the certificate belongs to %s, but this is cluster %s", holder, t.Cluster)
	}
	return holder, err
}

// Signed reports whether an authority that counts has signed a chain of certificates, its holder's first. Their time may be over.
func (t *Trust) Signed(chain []*x509.Certificate) bool {
	_, err := t.paths(chain, x509.ExtKeyUsageAny, chain[0].NotBefore) // x509 looks for no authority of one whose time is over
	return !errors.As(err, &x509.UnknownAuthorityError{})
}

func (t *Trust) paths(chain []*x509.Certificate, use x509.ExtKeyUsage, at time.Time) ([][]*x509.Certificate, error) {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		if !slices.ContainsFunc(t.Roots, cert.Equal) { // peers send their root, whose signature would be checked twice
			between.AddCert(cert)
		}
	}
	return chain[0].Verify(x509.VerifyOptions{
		Roots: t.pool(chain), Intermediates: between, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: at,
	})
}

// path returns the certificates from the holder's to the root's.
func (t *Trust) path(chain []*x509.Certificate, use x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	paths, err := t.paths(chain, use, time.Now())
	if err == nil {
		return paths[0], nil
	}
	subject := chain[0].Subject.CommonName
	if invalid := (x509.CertificateInvalidError{}); errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		if time.Now().Before(invalid.Cert.NotBefore) {
			return nil, core.Errorf(core.Denied, "%w", notYetValid{subject: subject, from: invalid.Cert.NotBefore})
		}
		return nil, core.Errorf(core.Denied, "the certificate of %q expired on %s: renew it with rowel tls renew", subject, day(invalid.Cert.NotAfter))
	}
	if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
		return nil, core.Errorf(core.Denied, "the certificate of %q is not signed by a trusted CA", subject)
	}
	return nil, core.Errorf(core.Denied, "the certificate of %q is invalid: %w", subject, err)
}

// pool returns the roots, or what the chain has of the pinned one.
func (t *Trust) pool(chain []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range t.Roots {
		pool.AddCert(cert)
	}
	if i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return len(t.Pin) >= 32 && strings.HasPrefix(Fingerprint(c), t.Pin) }); i >= 0 {
		pool.AddCert(chain[i])
	}
	return pool
}

// Client returns the configuration of a connection to a controller. Without a certificate of
// its own the client has to say who it is by other means.
func (t *Trust) Client(own func() *tls.Certificate) *tls.Config {
	return client(func() *Trust { return t }, own)
}

func client(trust func() *Trust, own func() *tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// Not the host's name is compared but the holder's role and cluster, by VerifyConnection.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			holder, err := trust().Verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth)
			return only(Controller, holder, err)
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if own == nil {
				return &tls.Certificate{}, nil
			}
			return own(), nil
		},
	}
}

// only refuses holders of any other role.
func only(role Role, holder Holder, err error) error {
	if err == nil && holder.Role != role {
		return core.Errorf(core.Denied, "the certificate belongs to %s, but the role %s is required", holder, role)
	}
	return err
}
