package authcmd

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// A controller whose certificate file is read-only, as in a Kubernetes Secret, keeps its renewals in its data directory.
// They are for the same key, and it presents them to every client. So the holder of that key can take them from there.

const handshakeTimeout = 5 * time.Second

// renewalPath returns the file beside the login that has a controller's renewed certificate.
func renewalPath() string { return remote.LoginPath() + ".renewed.pem" }

// useRenewal replaces a controller's certificate in a login with its newest renewal: one that a controller at the login's
// addresses presents, or that an earlier login has saved. Login.Options reports unusable files.
func useRenewal(ctx context.Context, l *remote.Login) error {
	if l.Cert == "" || remote.LoginPath() == "" {
		return nil
	}
	own := readChain(l.Cert)
	trust, err := pki.ReadTrust("", []byte(l.CA))
	if err != nil || len(own) == 0 {
		return nil
	}
	holder, err := pki.HolderOf(own[0])
	if err != nil || holder.Role != pki.Controller {
		return nil
	}

	candidates := [][]*x509.Certificate{readChain(renewalPath())}
	for _, address := range l.Addresses {
		candidates = append(candidates, presentedAt(ctx, address, trust))
	}
	newest := own
	for _, chain := range candidates {
		named, err := trust.Verify(chain, x509.ExtKeyUsageClientAuth)
		isRenewal := err == nil && named == holder && bytes.Equal(chain[0].RawSubjectPublicKeyInfo, own[0].RawSubjectPublicKeyInfo)
		if isRenewal && chain[0].NotAfter.After(newest[0].NotAfter) {
			newest = chain
		}
	}
	if newest[0] == own[0] {
		return nil
	}
	if l.Cert, err = filepath.Abs(renewalPath()); err != nil {
		return err
	}
	return writeChain(l.Cert, newest)
}

// presentedAt returns the certificates of the controller at an address, or none if it does not answer.
func presentedAt(ctx context.Context, address string, trust *pki.Trust) []*x509.Certificate {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := new(client.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	secure := tls.Client(conn, trust.Client(nil))
	if secure.HandshakeContext(ctx) != nil {
		return nil
	}
	return secure.ConnectionState().PeerCertificates
}

// readChain returns no certificates for a file that is missing or invalid.
func readChain(path string) []*x509.Certificate {
	text, err := inputfile.ReadSmallText(path)
	if err != nil {
		return nil
	}
	chain, _ := pki.ReadCertificates(text)
	return chain
}

func writeChain(path string, chain []*x509.Certificate) error {
	var text []byte
	for _, cert := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	return command.ReplaceFile(path, text, 0o600)
}
