package pki

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// The files in Files.State.
const (
	renewedFile  = "renewed.pem"
	previousFile = "previous.pem" // the certificate that the present one replaced
	learnedFile  = "learned-ca.pem"
	enrolledCert = "enrolled.pem"
	enrolledKey  = "enrolled.key"
)

// state returns the path of a file in the state directory, or "" without one.
func (f Files) state(name string) string {
	if f.State == "" {
		return ""
	}
	return filepath.Join(f.State, name)
}

// EnrolledFiles returns where an agent that enrols itself keeps its credentials. ca may be empty.
func EnrolledFiles(ca, state string) Files {
	return Files{CA: ca, Cert: filepath.Join(state, enrolledCert), Key: filepath.Join(state, enrolledKey), State: state}
}

// SaveEnrolment stores the result of an enrolment in the files of [EnrolledFiles].
func (f Files) SaveEnrolment(cert, key, authorities []byte) error {
	if _, err := f.learn(authorities); err != nil {
		return err
	}
	if err := f.writeState(enrolledKey, key); err != nil {
		return err
	}
	return f.writeState(enrolledCert, cert)
}

func (f Files) writeState(name string, text []byte) error {
	if f.State == "" {
		return core.Errorf(core.Invalid, "write %s: no state directory is set", name)
	}
	// The parent is a data or spool directory, which other users must be able to enter.
	if err := os.MkdirAll(filepath.Dir(f.State), 0o755); err != nil {
		return err
	}
	if err := os.MkdirAll(f.State, 0o700); err != nil {
		return err
	}
	return writeAtomically(f.state(name), text, nil)
}

// configuredCAs returns the contents of the CA file, and the first line of a list that was learned while it had them.
// Editing the file thus discards the list, and an administrator can always withdraw a CA.
func (f Files) configuredCAs() (text, header []byte, err error) {
	if f.CA != "" || f.State == "" {
		if text, err = inputfile.ReadSmallText(f.CA); err != nil {
			return nil, nil, core.Errorf(core.Invalid, "read the CA certificates: %w", err)
		}
	}
	return text, fmt.Appendf(nil, "# Learned from the controllers while tls.ca had the SHA-256 %x\n", sha256.Sum256(text)), nil
}

// readTrust returns the configured CAs and those learned from the controllers.
func (f Files) readTrust(cluster string) (*Trust, error) {
	text, header, err := f.configuredCAs()
	if err != nil {
		return nil, err
	}
	if learned, err := inputfile.ReadSmallText(f.state(learnedFile)); err == nil && bytes.HasPrefix(learned, header) {
		text = slices.Concat(text, []byte("\n"), learned)
	}
	trust, err := ReadTrust(cluster, text)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%s: %w", f.CA, err)
	}
	return trust, nil
}

// learn replaces the learned CAs with those in authorities that are not configured.
func (f Files) learn(authorities []byte) (changed bool, err error) {
	offered, err := ReadCertificates(authorities)
	if err != nil {
		return false, err
	}
	text, header, err := f.configuredCAs()
	if err != nil {
		return false, err
	}
	configured, _ := ReadCertificates(text) // there may be none
	learned := slices.Clone(header)
	for _, ca := range offered {
		if !slices.ContainsFunc(configured, ca.Equal) {
			learned = append(learned, encodeCertificate(ca.Raw)...)
		}
	}
	before, err := inputfile.ReadSmallText(f.state(learnedFile))
	if bytes.Equal(before, learned) || err != nil && bytes.Equal(learned, header) {
		return false, nil
	}
	return true, f.writeState(learnedFile, learned)
}

// Learn trusts the CAs of an authenticated controller in addition to the configured ones, and reports whether that
// changed anything. CAs learned earlier are dropped.
func (c *Credentials) Learn(authorities []byte) (changed bool, err error) {
	if changed, err = c.files.learn(authorities); !changed || err != nil {
		return false, err
	}
	return true, c.Reread()
}

// Install verifies a renewed certificate, stores it atomically, and uses it for new connections. It replaces the
// configured file if it can, and otherwise writes to the state directory. It returns the path.
func (c *Credentials) Install(cert []byte) (path string, err error) {
	key, err := inputfile.ReadSmallText(c.files.Key)
	if err != nil {
		return "", err
	}
	m := &material{trust: c.Trust()}
	if m.own, err = tls.X509KeyPair(cert, key); err != nil {
		return "", core.Errorf(core.Invalid, "invalid renewed certificate: %w", err)
	}
	if holder, err := m.complete(); err != nil {
		return "", err
	} else if holder != c.holder {
		return "", core.Errorf(core.Invalid, "invalid renewed certificate: it names %s, not %s", holder, c.holder)
	}
	c.files.keepPrevious(c.current.Load().own)
	if path, err = c.files.store(cert, m.own.Leaf); err != nil {
		return "", err
	}
	return path, c.Reread()
}

// store writes a verified certificate to the configured file if it can, and returns the path.
func (f Files) store(cert []byte, leaf *x509.Certificate) (path string, err error) {
	if f.trusts(leaf) && replace(f.Cert, cert) {
		return f.Cert, nil
	}
	if err := f.writeState(renewedFile, cert); err != nil {
		return "", fmt.Errorf("store the renewed certificate: %w", err)
	}
	return f.state(renewedFile), nil
}

// trusts reports whether the configured files would be usable with this certificate and no learned CA.
func (f Files) trusts(cert *x509.Certificate) bool {
	if f.CA == "" {
		return true
	}
	trust, err := Files{CA: f.CA}.readTrust("")
	return err == nil && trust.Signed([]*x509.Certificate{cert})
}

// replace overwrites a certificate file atomically with its mode and owner. It leaves alone a file that is read-only,
// is a symbolic link, or also holds the key.
func replace(path string, cert []byte) (done bool) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o200 == 0 {
		return false
	}
	if old, err := inputfile.ReadSmallText(path); err != nil || bytes.Contains(old, []byte("PRIVATE KEY")) {
		return false
	}
	return writeAtomically(path, cert, info) == nil
}

// writeAtomically writes a file with the mode and owner of like, or a private one if like is nil. It uses only the
// standard library, because the public client imports this package.
func writeAtomically(path string, text []byte, like os.FileInfo) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // gone after the rename
	if like != nil {
		owner := like.Sys().(*syscall.Stat_t)
		err = errors.Join(file.Chown(int(owner.Uid), int(owner.Gid)), file.Chmod(like.Mode().Perm()))
	}
	_, written := file.Write(text)
	if err := errors.Join(err, written, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
