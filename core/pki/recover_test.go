package pki

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// oldSite has a CA that is valid under every clock of these tests, and files with a state directory.
func oldSite(t *testing.T, from time.Time) (*site, Files) {
	s := newSite(t, "prod")
	cert, key, err := NewAuthority("prod", time.Now().Add(-1000*time.Hour), 2000*time.Hour)
	s.authority = must(ReadAuthority(must(cert, err), key))
	s.write("ca.pem", cert)
	files := s.issue(nodeOne(), from, 10*time.Hour)
	files.State = filepath.Join(t.TempDir(), "tls")
	return s, files
}

func TestPostdatedCertificateIsIssuedAgain(t *testing.T) {
	for _, mode := range []os.FileMode{0o644, 0o444} {
		s, files := oldSite(t, time.Now().Add(100*time.Hour))
		must(0, os.Chmod(files.Cert, mode))
		if path := must(files.Recover(nil)); path != "" {
			t.Errorf("without the CA key, %s was written", path)
		}
		must(files.Recover(s.authority))
		if life := time.Until(must(Open(files, "prod", "n1", Agent)).Expiry()); life.Round(time.Hour) != 10*time.Hour {
			t.Errorf("the new certificate is valid for %v", life)
		}
		if path := must(files.Recover(s.authority)); path != "" {
			t.Errorf("a valid certificate was replaced, in %s", path)
		}
	}
}

func TestExpiredCertificateIsNotIssuedAgain(t *testing.T) {
	s, files := oldSite(t, time.Now().Add(-100*time.Hour))
	if path := must(files.Recover(s.authority)); path != "" {
		t.Errorf("%s was written", path)
	}
}

func TestCertificateSurvivesARecoveryByAClockThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		right := time.Now().Add(500 * time.Hour)
		s, files := oldSite(t, right)
		for _, wait := range []time.Duration{0, 500 * time.Hour} {
			time.Sleep(wait)
			must(files.Recover(s.authority))
		}
		if issued := must(Open(files, "prod", "n1", Agent)).Certificate().IssuedAt; !issued.Equal(right) {
			t.Errorf("the certificate is of %v, want the first one, of %v", issued, right)
		}
	})
}

func TestRenewalByAClockThatIsAheadIsUndone(t *testing.T) {
	s, files := oldSite(t, time.Now())
	c := must(Open(files, "prod", "n1", Agent))
	first := c.Leaf()
	must(c.Install(must(s.authority.Renew(first, time.Hour, time.Now()))))
	s.write("n1.pem", must(s.authority.Renew(first, time.Hour, time.Now().Add(100*time.Hour)))) // as if that were it
	must(files.Recover(nil))
	if !must(Open(files, "prod", "n1", Agent)).Leaf().Equal(first) {
		t.Error("the replaced certificate was not put back")
	}
}
