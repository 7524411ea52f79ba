package pki

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Check returns why the process's own certificate is not valid now, or nil.
func (c *Credentials) Check() error {
	m, now := c.current.Load(), time.Now()
	if now.After(m.validFrom) && now.Before(m.validUntil) { // its signatures were verified when it was read
		return nil
	}
	_, err := (&material{trust: m.trust, own: m.own}).complete()
	return err
}

// Recover is [Files.Recover] for a running process, which then uses the best certificate that its files have.
func (c *Credentials) Recover(authority *Authority) (path string, err error) {
	if path, err = c.files.Recover(authority); err != nil {
		return "", err
	}
	return path, c.Reread()
}

// Recover replaces a certificate that was issued by a wrong clock and is not valid now. It puts back the certificate
// that that one replaced or, if authority is not nil, issues another. It returns the path that it wrote, or "" if the
// files are valid or have a different fault. An expired certificate is never issued again: it may be revoked by name.
//
// The present clock may be the wrong one, so the replaced certificate is kept for a later call.
func (f Files) Recover(authority *Authority) (path string, err error) {
	trust, err := f.readTrust("")
	if err != nil {
		return "", nil // Open reports it
	}
	var present *storedCertificate
	for _, path := range []string{f.Cert, f.state(renewedFile)} {
		switch found := f.readStored(path, trust); {
		case found == nil:
		case found.valid:
			return "", nil
		case present == nil || found.Leaf.NotBefore.After(present.Leaf.NotBefore):
			present = found
		}
	}
	if present == nil {
		return "", nil
	}
	now, previous := time.Now(), f.readStored(f.state(previousFile), trust)
	postdated := now.Before(present.Leaf.NotBefore)
	switch {
	case previous != nil && previous.valid && previous.holder == present.holder &&
		(postdated || previous.Leaf.NotBefore.After(present.Leaf.NotBefore)):
		if path, err = f.store(encodeChain(previous.Certificate), previous.Leaf); err == nil {
			f.keepPrevious(present.Certificate)
		}
		return path, err
	case !postdated || authority == nil || now.Before(authority.cert.NotBefore): // then the clock is behind
		return "", nil
	}
	was := Describe(present.Leaf)
	cert, err := authority.Renew(present.Leaf, max(was.ExpiresAt.Sub(was.IssuedAt), MinLifetime), now)
	if err != nil {
		return "", err
	}
	issued, err := ReadCertificates(cert)
	if err != nil {
		return "", core.Errorf(core.Internal, "read the new certificate: %w", err)
	}
	if previous == nil || present.Leaf.NotAfter.After(previous.Leaf.NotAfter) {
		f.keepPrevious(present.Certificate)
	}
	return f.store(cert, issued[0])
}

// storedCertificate is a certificate of the process's key, signed by a trusted CA.
type storedCertificate struct {
	tls.Certificate
	holder Holder
	valid  bool // now
}

// readStored returns nil unless a file has a storedCertificate.
func (f Files) readStored(path string, trust *Trust) *storedCertificate {
	pair, err := inputfile.ReadKeyPair(path, f.Key)
	if err != nil {
		return nil
	}
	chain, err := ReadCertificates(encodeChain(pair))
	if err != nil || !trust.Signed(chain) {
		return nil
	}
	pair.Leaf = chain[0]
	holder, err := HolderOf(pair.Leaf)
	if err != nil {
		return nil
	}
	_, err = trust.Verify(chain, x509.ExtKeyUsageClientAuth)
	return &storedCertificate{pair, holder, err == nil}
}

// keepPrevious stores a certificate that is being replaced. A renewal must not depend on that.
func (f Files) keepPrevious(cert tls.Certificate) { _ = f.writeState(previousFile, encodeChain(cert)) }

// encodeChain returns a certificate and those up to its CA's as PEM.
func encodeChain(cert tls.Certificate) (text []byte) {
	for _, der := range cert.Certificate {
		text = append(text, encodeCertificate(der)...)
	}
	return text
}
