package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/url"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// backdated is how long before its making a certificate is valid: clocks differ.
const backdated = 5 * time.Minute

// Authority signs the certificates of clusters.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority makes an authority for a cluster and returns its certificate and key as PEM.
func NewAuthority(cluster string, now time.Time, life time.Duration) (cert, key []byte, err error) {
	if core.ValidateNodeName(cluster) != nil {
		return nil, nil, core.Errorf(core.Invalid, "invalid cluster name %.80q", cluster)
	}
	signer, key, err := NewKey()
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "Rowel authority of " + cluster},
		NotBefore:             now.Add(-backdated),
		NotAfter:              now.Add(life),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		URIs:                  []*url.URL{{Scheme: scheme, Host: cluster}},
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		return nil, nil, core.Errorf(core.Internal, "sign the CA certificate: %w", err)
	}
	return encodeCertificate(der), key, nil
}

// ReadAuthority takes an authority's certificate and key, PEM both.
func ReadAuthority(cert, key []byte) (*Authority, error) {
	certs, err := ReadCertificates(cert)
	if err != nil {
		return nil, err
	}
	for _, c := range certs { // beside others that are trusted as well
		var pair tls.Certificate
		if pair, err = tls.X509KeyPair(encodeCertificate(c.Raw), key); err != nil || !c.IsCA {
			continue
		}
		if signer, ok := pair.PrivateKey.(crypto.Signer); ok {
			return &Authority{cert: c, key: signer}, nil
		}
	}
	return nil, core.Errorf(core.Invalid, "the key matches none of the CA certificates: %w", err)
}

// OpenAuthority reads an authority from its files.
func OpenAuthority(certFile, keyFile string) (*Authority, error) {
	cert, err := inputfile.ReadSmallText(certFile)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the CA certificate: %w", err)
	}
	key, err := inputfile.ReadSmallText(keyFile)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the CA key: %w", err)
	}
	authority, err := ReadAuthority(cert, key)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", keyFile, err)
	}
	return authority, nil
}

// Cluster returns the cluster that the authority was made for, "" for one that a site has for
// more than that.
func (a *Authority) Cluster() string {
	if len(a.cert.URIs) == 1 && a.cert.URIs[0].Scheme == scheme {
		return a.cert.URIs[0].Host
	}
	return ""
}

// Terms are what a certificate is to say.
type Terms struct {
	Holder
	Hosts []string // names and addresses, for programs that compare them; Rowel does not
	Life  time.Duration
}

// Issue signs a certificate for the holder of a public key and returns it as PEM. It is never
// valid for longer than the authority is.
func (a *Authority) Issue(t Terms, public crypto.PublicKey, now time.Time) ([]byte, error) {
	if err := t.Validate(); err != nil {
		return nil, err
	}
	if now.After(a.cert.NotAfter) {
		return nil, core.Errorf(core.Conflict, "the CA certificate expired on %s: create a new CA", day(a.cert.NotAfter))
	}
	serial, err := newSerial(public)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "sign the certificate of %s: %w", t.Holder, err)
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: t.Name, OrganizationalUnit: []string{string(t.Role)}},
		NotBefore:    now.Add(-backdated),
		NotAfter:     now.Add(t.Life),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		URIs:         []*url.URL{t.uri()},
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	if t.Role == Controller {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range t.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.key)
	if err == nil {
		_, err = x509.ParseCertificate(der) // refuses names that a URI or a host cannot have
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "sign the certificate of %s: %w", t.Holder, err)
	}
	return encodeCertificate(der), nil
}

// Renew returns a certificate that says the same as another one, of this authority or an
// earlier one, for the same key.
func (a *Authority) Renew(cert *x509.Certificate, life time.Duration, now time.Time) ([]byte, error) {
	holder, err := HolderOf(cert)
	if err != nil {
		return nil, err
	}
	hosts := cert.DNSNames
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return a.Issue(Terms{Holder: holder, Hosts: hosts, Life: life}, cert.PublicKey, now)
}

// NewKey makes a private key, and returns it as PEM as well.
func NewKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, core.Errorf(core.Internal, "generate a key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, core.Errorf(core.Internal, "encode a key: %w", err)
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// RequestFor returns a certificate signing request in DER for a private key of NewKey. It is the same each time.
func RequestFor(key []byte) ([]byte, error) {
	block, _ := pem.Decode(key)
	if block == nil {
		return nil, core.Errorf(core.Invalid, "the private key is not in PEM")
	}
	signer, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the private key: %w", err)
	}
	return x509.CreateCertificateRequest(nil, &x509.CertificateRequest{}, signer) // as in RFC 6979
}

// NewRequest makes a private key in PEM and a certificate signing request for it in DER.
func NewRequest() (key, request []byte, err error) {
	signer, key, err := NewKey()
	if err != nil {
		return nil, nil, err
	}
	request, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, signer)
	return key, request, err
}
