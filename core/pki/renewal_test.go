package pki

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func nodeOne() Holder { return Holder{Cluster: "prod", Role: Agent, Name: "n1"} }

// agentFiles returns the files of an agent with a state directory.
func (s *site) agentFiles() Files {
	files := s.issue(nodeOne(), time.Now().Add(-time.Minute), time.Hour)
	files.State = filepath.Join(s.t.TempDir(), "tls")
	return files
}

func TestRenewedCertificateSurvivesARestart(t *testing.T) {
	for name, prepare := range map[string]func(*Files) error{
		"writable":  nil,
		"read-only": func(f *Files) error { return os.Chmod(f.Cert, 0o444) },
		"symbolic link": func(f *Files) error {
			f.Cert += ".link"
			return os.Symlink("n1.pem", f.Cert)
		},
		"with the key": func(f *Files) error {
			both := slices.Concat(must(os.ReadFile(f.Cert)), must(os.ReadFile(f.Key)))
			f.Key = f.Cert
			return os.WriteFile(f.Cert, both, 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "prod")
			files := s.agentFiles()
			if prepare != nil {
				must(0, prepare(&files))
			}
			before, c := must(os.ReadFile(files.Cert)), must(Open(files, "prod", "n1", Agent))
			must(c.Install(must(s.authority.Renew(c.Leaf(), 2*time.Hour, time.Now()))))
			if untouched := bytes.Equal(before, must(os.ReadFile(files.Cert))); untouched != (prepare != nil) {
				t.Errorf("the configured file is untouched: %v", untouched)
			}
			for _, c := range []*Credentials{c, must(Open(files, "prod", "n1", Agent))} {
				if time.Until(c.Expiry()) < time.Hour {
					t.Errorf("the old certificate is in use, until %v", c.Expiry())
				}
			}
			other := s.credentials(Holder{Cluster: "prod", Role: Agent, Name: "n2"})
			if _, err := c.Install(encodeCertificate(other.Leaf().Raw)); err == nil {
				t.Error("the certificate of another key was installed")
			}
		})
	}
}

func TestLearnedCAsLastUntilTheCAFileIsEdited(t *testing.T) {
	old, next := newSite(t, "prod"), newSite(t, "prod")
	files := old.agentFiles()
	c := must(Open(files, "prod", "n1", Agent))
	renewed := must(next.authority.Renew(c.Leaf(), time.Hour, time.Now()))
	if _, err := c.Install(renewed); err == nil {
		t.Fatal("a certificate of an unknown CA was installed")
	}
	must(c.Learn(encodeCertificate(next.authority.cert.Raw)))
	if path := must(c.Install(renewed)); path == files.Cert {
		t.Error("the configured certificate no longer matches the configured CA")
	}
	if restarted := must(Open(files, "prod", "n1", Agent)); !next.authority.Signed(restarted.Certificate()) {
		t.Error("the old CA's certificate is in use after a restart")
	}
	old.write("ca.pem", append([]byte("# edited\n"), must(os.ReadFile(files.CA))...))
	if must(0, c.Reread()); len(c.Trust().Roots) != 1 {
		t.Errorf("%d CAs are trusted after the edit", len(c.Trust().Roots))
	}
}

func TestRenewalsAreSpreadAndEndWithTheCA(t *testing.T) {
	s, now := newSite(t, "prod"), time.Now()
	minutes := map[time.Duration]bool{}
	for i := range 100 {
		plan := must(s.authority.PlanRenewal(core.Certificate{Key: fmt.Sprint(i), IssuedAt: now, ExpiresAt: now.Add(6 * time.Hour)}, 0))
		after := plan.Due.Sub(now)
		if after < 3*time.Hour || after > 4*time.Hour || plan.Lifetime != 6*time.Hour {
			t.Fatalf("renewed after %v for %v", after, plan.Lifetime)
		}
		minutes[after.Truncate(time.Minute)] = true
	}
	if len(minutes) < 20 {
		t.Errorf("100 renewals fall into %d minutes", len(minutes))
	}
	c := must(Open(s.issue(nodeOne(), now, 100*time.Hour), "prod", "n1", Agent))
	if _, err := s.authority.PlanRenewal(c.Certificate(), 0); core.KindOf(err) != core.Conflict {
		t.Errorf("a certificate that ends with its CA: %v", err)
	}
	if life := c.Trust().NextLifetime(c.Certificate(), 0); life != DefaultLifetime {
		t.Errorf("the next CA would renew it for %v", life)
	}
}

func TestSerialNumberNamesTheKey(t *testing.T) {
	s := newSite(t, "prod")
	first := s.credentials(nodeOne()).Leaf()
	second := must(ReadCertificates(must(s.authority.Renew(first, time.Hour, time.Now()))))[0]
	for _, cert := range []*x509.Certificate{first, second} {
		if got := KeyOfSerial(must(ParseSerial(fmt.Sprintf("%X", cert.SerialNumber)))); got != Describe(first).Key {
			t.Errorf("key %q, want %q", got, Describe(first).Key)
		}
	}
	if Serial(first) == Serial(second) {
		t.Error("the renewal has the same serial number")
	}
}

func FuzzParseSerial(f *testing.F) {
	for _, seed := range []string{"52:9F:04", "0x0a", "0", "-1", "1_0", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		serial, err := ParseSerial(text)
		if again, _ := ParseSerial(serial); err == nil && again != serial {
			t.Errorf("%q gives %q, then %q", text, serial, again)
		}
		if key := KeyOfSerial(serial); key != "" && len(key) != 2*keyIDBytes {
			t.Errorf("%q names the key %q", serial, key)
		}
	})
}
