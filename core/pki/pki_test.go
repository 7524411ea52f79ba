package pki

import (
	"bytes"
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
)

// site is an authority with its files in a directory.
type site struct {
	t         *testing.T
	dir       string
	authority *Authority
}

func newSite(t *testing.T, cluster string) *site {
	t.Helper()
	cert, key, err := NewAuthority(cluster, time.Now(), 10*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, dir: t.TempDir()}
	if s.authority, err = ReadAuthority(cert, key); err != nil {
		t.Fatal(err)
	}
	s.write("ca.pem", cert)
	return s
}

func (s *site) write(name string, text []byte) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), text, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// issue makes a certificate that was valid from a time on, and its files.
func (s *site) issue(h Holder, from time.Time, life time.Duration) Files {
	s.t.Helper()
	signer, key, err := NewKey()
	if err != nil {
		s.t.Fatal(err)
	}
	cert, err := s.authority.Issue(Terms{Holder: h, Life: life}, signer.Public(), from)
	if err != nil {
		s.t.Fatal(err)
	}
	s.write(h.Name+".pem", cert)
	s.write(h.Name+".key", key)
	return Files{CA: filepath.Join(s.dir, "ca.pem"), Cert: filepath.Join(s.dir, h.Name+".pem"), Key: filepath.Join(s.dir, h.Name+".key")}
}

func (s *site) credentials(h Holder) *Credentials {
	s.t.Helper()
	c, err := Open(s.issue(h, time.Now(), time.Hour), h.Cluster, h.Name, h.Role)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// shake connects two ends and returns what each makes of the other.
func shake(t *testing.T, server, client *tls.Config) (atServer, atClient error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	accepted := make(chan error, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			defer conn.Close()
			err = tls.Server(conn, server).HandshakeContext(t.Context())
		}
		accepted <- err
	}()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	atClient = tls.Client(conn, client).HandshakeContext(t.Context())
	if atClient != nil {
		conn.Close()
	}
	return <-accepted, atClient
}

func TestOnlyControllersOfTheClusterSpeakRaft(t *testing.T) {
	prod, other := newSite(t, "prod"), newSite(t, "prod")
	ctl := prod.credentials(Holder{"prod", Controller, "ctl-1"})
	var told string
	server := ctl.Peers(func(_ string, err error) { told = err.Error() })
	for _, tc := range []struct {
		name   string
		client *tls.Config
		want   string // in what the listener is told; empty: it is let in
	}{
		{"a controller", prod.credentials(Holder{"prod", Controller, "ctl-2"}).Client(), ""},
		{"an agent", prod.credentials(Holder{"prod", Agent, "n1"}).Client(), "agent n1 of cluster prod, but the role controller is required"},
		{"a user", prod.credentials(Holder{"prod", User, "ann"}).Client(), "but the role controller is required"},
		{"a controller of another cluster by the same authority", prod.credentials(Holder{"test", Controller, "ctl-3"}).Client(), "this is cluster prod"},
		{"a controller by another authority", other.credentials(Holder{"prod", Controller, "ctl-2"}).Client(), "not signed by a trusted CA"},
		{"nobody", ctl.current.Load().trust.Client(nil), ""},
	} {
		told = ""
		tc.client.VerifyConnection = nil // it is the server that judges here
		err, _ := shake(t, server, tc.client)
		if (err == nil) != (tc.name == "a controller") || !strings.Contains(told, tc.want) {
			t.Errorf("%s: %v; told %q, want %q", tc.name, err, told, tc.want)
		}
	}
}

func TestNobodyButAControllerPassesForOne(t *testing.T) {
	prod, other := newSite(t, "prod"), newSite(t, "prod")
	client := prod.credentials(Holder{"prod", Agent, "n1"}).Client()
	for _, tc := range []struct {
		name   string
		server *Credentials
		want   string
	}{
		{"a controller", prod.credentials(Holder{"prod", Controller, "ctl-1"}), ""},
		{"an agent", prod.credentials(Holder{"prod", Agent, "n2"}), "is invalid"}, // it may not serve at all
		{"another cluster's controller", prod.credentials(Holder{"test", Controller, "ctl-1"}), "this is cluster prod"},
		{"another authority's controller", other.credentials(Holder{"prod", Controller, "ctl-1"}), "not signed by a trusted CA"},
	} {
		_, err := shake(t, tc.server.Server(), client)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestNothingOlderThanTLS13IsSpoken(t *testing.T) {
	s := newSite(t, "prod")
	server, client := s.credentials(Holder{"prod", Controller, "ctl-1"}), s.credentials(Holder{"prod", Controller, "ctl-2"})
	for name, listener := range map[string]*tls.Config{"API": server.Server(), "Raft": server.Peers(func(string, error) {})} {
		old := client.Client()
		old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
		if err, _ := shake(t, listener, old); err == nil {
			t.Errorf("the %s port speaks TLS 1.2", name)
		}
	}
}

// TestRootIsKnownByItsFingerprint: who joins has been told that much.
func TestRootIsKnownByItsFingerprint(t *testing.T) {
	server := newSite(t, "prod").credentials(Holder{"prod", Controller, "ctl-1"})
	pinned := &Trust{Pin: Fingerprint(server.Root())}
	if _, err := shake(t, server.Server(), pinned.Client(nil)); err != nil {
		t.Errorf("the controller with the right root: %v", err)
	}
	impostor := newSite(t, "prod").credentials(Holder{"prod", Controller, "ctl-1"})
	if _, err := shake(t, impostor.Server(), pinned.Client(nil)); core.KindOf(err) != core.Denied {
		t.Errorf("one with another root: %v", err)
	}
}

func TestExpiredCertificatesSaySo(t *testing.T) {
	s := newSite(t, "prod")
	files := s.issue(Holder{"prod", Agent, "n1"}, time.Now().Add(-2*time.Hour), time.Hour)
	if _, err := Open(files, "prod", "n1", Agent); err == nil || !strings.Contains(err.Error(), "expired on") || !strings.Contains(err.Error(), "rowel tls renew") {
		t.Errorf("got %v", err)
	}
	files = s.issue(Holder{"prod", Agent, "n1"}, time.Now().Add(time.Hour), time.Hour)
	if _, err := Open(files, "prod", "n1", Agent); err == nil || !strings.Contains(err.Error(), "clock skew") {
		t.Errorf("one of the future: %v", err)
	}
}

func TestCredentialsAreForOneRoleAndName(t *testing.T) {
	s := newSite(t, "prod")
	files := s.issue(Holder{"prod", Controller, "ctl-1"}, time.Now(), time.Hour)
	for _, tc := range []struct {
		role Role
		name string
	}{{Agent, "ctl-1"}, {Controller, "ctl-2"}} {
		if _, err := Open(files, "prod", tc.name, tc.role); err == nil || !strings.Contains(err.Error(), "controller ctl-1 of cluster prod") {
			t.Errorf("%s %s opens them: %v", tc.role, tc.name, err)
		}
	}
	if _, err := Open(files, "rowel", "ctl-1", Controller); err == nil || !strings.Contains(err.Error(), "configure cluster prod") {
		t.Errorf("a controller that is configured for another cluster is not told what to do: %v", err)
	}
}

func TestRenewedCertificateIsUsedWithoutARestart(t *testing.T) {
	s := newSite(t, "prod")
	c := s.credentials(Holder{"prod", Controller, "ctl-1"})
	before := c.Expiry()
	if changed, err := c.Reload(); changed || err != nil {
		t.Errorf("nothing has changed: %v, %v", changed, err)
	}
	renewed, err := s.authority.Renew(c.own().Leaf, 30*time.Minute, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	s.write("ctl-1.pem", []byte("half a file"))
	if changed, err := c.Reload(); !changed || err == nil || !c.Expiry().Equal(before) {
		t.Errorf("a broken file gives %v, %v and a certificate until %v", changed, err, c.Expiry())
	}
	s.write("ctl-1.pem", renewed)
	if changed, err := c.Reload(); !changed || err != nil || !c.Expiry().Before(before) {
		t.Errorf("the renewed one gives %v, %v, valid until %v as before", changed, err, c.Expiry())
	}
	if warning := c.Expiring(time.Now()); warning != "" {
		t.Errorf("a certificate that is new, and short as some sites have them, is warned of: %s", warning)
	}
	if c.Expiring(c.Expiry().Add(-4*time.Minute)) == "" {
		t.Error("nothing warns of a certificate that has less than a sixth of its time left")
	}
	s.issue(Holder{"prod", Agent, "ctl-1"}, time.Now(), time.Hour)
	if _, err := c.Reload(); err == nil {
		t.Error("a controller's certificate was replaced by an agent's")
	}
}

func TestExpiringCertificateIsRemindedOfOnceADay(t *testing.T) {
	s, now := newSite(t, "prod"), time.Now()
	c := s.credentials(Holder{"prod", Agent, "n1"})
	var said bytes.Buffer
	log := hclog.New(&hclog.LoggerOptions{Output: &said})
	last := c.remind(log, c.Expiry().Add(-time.Minute), "")
	last = c.remind(log, c.Expiry().Add(-time.Minute), last)
	if n := strings.Count(said.String(), "rowel tls renew"); n != 1 {
		t.Errorf("%d warnings on one day: %s", n, &said)
	}
	if c.remind(log, now.Add(48*time.Hour), last); strings.Count(said.String(), "rowel tls renew") != 2 {
		t.Errorf("none on another: %s", &said)
	}
}

func TestCertificatesOfNobodyAreRefused(t *testing.T) {
	s := newSite(t, "prod")
	signer, _, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range []Holder{{"prod", "root", "x"}, {"prod", Agent, "a/b"}, {"prod", User, ""}, {"a b", Agent, "n1"}, {"a..b", Agent, "n1"}} {
		if cert, err := s.authority.Issue(Terms{Holder: h, Life: time.Hour}, signer.Public(), time.Now()); core.KindOf(err) != core.Invalid {
			t.Errorf("%+v gets %s, %v", h, cert, err)
		}
	}
}

// FuzzReadCertificates: what a stranger shows is read before anybody knows who it is.
func FuzzReadCertificates(f *testing.F) {
	cert, _, err := NewAuthority("prod", time.Now(), time.Hour)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(cert)
	f.Add(bytes.Repeat([]byte("-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"), 3))
	f.Fuzz(func(t *testing.T, text []byte) {
		certs, err := ReadCertificates(text)
		if err != nil {
			return
		}
		for _, c := range certs {
			if h, err := HolderOf(c); err == nil && h.Validate() != nil {
				t.Errorf("%+v is no holder", h)
			}
		}
		if _, err := (&Trust{Cluster: "prod"}).Verify(certs, 0); err == nil {
			t.Error("somebody is trusted without any root")
		}
	})
}
