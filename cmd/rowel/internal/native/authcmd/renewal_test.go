package authcmd

import (
	"crypto/tls"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/core/pki"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLoginKeepsTheRenewalOfItsOwnKeyOnly(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("ROWEL_LOGIN", filepath.Join(dir, "login.json"))
	ca, caKey, err := pki.NewAuthority("prod", time.Now(), 100*time.Hour)
	must(t, err)
	authority, err := pki.ReadAuthority(ca, caKey)
	must(t, err)
	terms := pki.Terms{Holder: pki.Holder{Cluster: "prod", Role: pki.Controller, Name: "rowel-0"}, Life: time.Hour}

	// newController writes a certificate for a new key, and serves its renewal.
	newController := func(file string) (*httptest.Server, string) {
		key, keyText, err := pki.NewKey()
		must(t, err)
		cert, err := authority.Issue(terms, key.Public(), time.Now())
		must(t, err)
		file = filepath.Join(dir, file)
		must(t, os.WriteFile(file, cert, 0o600))
		renewed, err := authority.Renew(readChain(file)[0], 10*time.Hour, time.Now())
		must(t, err)
		pair, err := tls.X509KeyPair(renewed, keyText)
		must(t, err)
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
		server.StartTLS()
		t.Cleanup(server.Close)
		return server, file
	}
	want := func(when, file string, server *httptest.Server, want string) {
		t.Helper()
		l := &remote.Login{Addresses: []string{server.Listener.Addr().String()}, CA: string(ca), Cert: file}
		if err := useRenewal(t.Context(), l); err != nil || l.Cert != want {
			t.Errorf("%s: the login uses %s, want %s: %v", when, l.Cert, want, err)
		}
	}

	first, firstFile := newController("first.pem")
	second, secondFile := newController("second.pem")
	want("at a controller with another key", firstFile, second, firstFile)
	want("at its own controller", firstFile, first, renewalPath())
	want("later, at another controller", firstFile, second, renewalPath())
	want("after the key was replaced", secondFile, first, secondFile)
}
