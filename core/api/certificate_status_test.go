package api

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// recordAgent stores a certificate with a lifetime of six hours, of which some time is left.
func (f *fixture) recordAgent(name string, left time.Duration, issuer string) {
	end := time.Now().Add(left)
	f.must(core.RecordCertificate{Certificate: core.Certificate{
		Role: "agent", Name: name, Serial: name, Key: name, Issuer: issuer, IssuedAt: end.Add(-6 * time.Hour), ExpiresAt: end,
	}})
}

func TestCertificatesAreShownOnlyWithTLSAndUntilRetired(t *testing.T) {
	f := newFixture(t)
	f.recordAgent("n1", 5*time.Hour, "")
	f.recordAgent("gone", 5*time.Hour, "")
	f.must(core.RemoveNodes{Names: []string{"gone"}})
	isShown := func(name string) bool {
		return f.server.certificateStatus(f.view(), f.view().AgentCertificate(name)) != nil
	}
	sameList(t, "without TLS", []bool{isShown("n1"), f.server.AgentCertificates() != nil, f.server.certificateSummary() != nil}, false,
		false, false)
	f.withCA()
	sameList(t, "known, retired and unknown", []bool{isShown("n1"), isShown("gone"), isShown("n2")}, true, false, false)
	same(t, "renewal with the CA key", f.server.certificateSummary().Renewal, true)
	f.config.Fleet.ManualRenewal = true
	same(t, "if it is manual", f.server.certificateSummary().Renewal, false)
	f.config.Fleet.ManualRenewal, f.config.Authority = false, nil
	same(t, "without the key", f.server.certificateSummary().Renewal, false)
}

func TestNextExpiryIsTheEarliestThatIsNotRevoked(t *testing.T) {
	cert := func(name string, end int64, state core.CertificateState) core.CertificateStatus {
		return core.CertificateStatus{Certificate: core.Certificate{Name: name, ExpiresAt: time.Unix(end, 0)}, State: state}
	}
	list := []core.CertificateStatus{
		cert("a", 3, "valid"), cert("b", 2, "valid"), cert("c", 1, core.CertificateRevoked),
		cert("d", 4, "valid"),
	}
	same(t, "the next", NextExpiry(list).Name, "b")
}

func TestEachCertificateProblemHasOneWarning(t *testing.T) {
	for name, c := range map[string]struct {
		left     time.Duration
		issuer   string
		setUp    func(*fixture)
		warnings int
	}{
		"valid":    {5 * time.Hour, "", func(*fixture) {}, 0},
		"expiring": {time.Minute, "", func(*fixture) {}, 1},
		"expired":  {-time.Minute, "", func(*fixture) {}, 1},
		"revoked": {5 * time.Hour, "", func(f *fixture) {
			f.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: "n1"}}})
		}, 1},
		"of the former CA":     {5 * time.Hour, "ab", func(*fixture) {}, 1},
		"with manual renewal":  {5 * time.Hour, "ab", func(f *fixture) { f.config.Fleet.ManualRenewal = true }, 0},
		"with an unusable key": {5 * time.Hour, "ab", func(f *fixture) { f.config.Authority = brokenAuthority }, 0},
	} {
		f := newFixture(t)
		f.withCA()
		f.recordAgent("n1", c.left, c.issuer)
		c.setUp(f)
		same(t, name, len(f.server.CertificateWarnings()), c.warnings)
	}
}

func brokenAuthority() (*pki.Authority, error) { return nil, errInjected }

func TestReusableTokenIsWarnedOfInItsLastSixthUnlessItHasASuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began := newFixture(t), time.Now()
		f.joinToken("a", "n1", true, 6*time.Hour)
		f.joinToken("b", "n1", false, 6*time.Hour)
		f.joinToken("c", "n1", false, 60*time.Hour)
		f.joinToken("d", "n2", true, 60*time.Hour)
		f.joinToken("e", "n2", true, 330*time.Minute)
		for _, c := range []struct {
			at       time.Duration
			warnings int
		}{{5 * time.Hour, 0}, {5*time.Hour + 1, 1}, {6 * time.Hour, 0}} {
			time.Sleep(time.Until(began.Add(c.at)))
			same(t, c.at.String(), len(f.server.joinTokenWarnings()), c.warnings)
		}
	})
}

func TestHostListIsCutOnlyBeyondTheLimit(t *testing.T) {
	name := strings.Repeat("n", core.MaxNameBytes)
	same(t, "at the limit", shortHostList([]string{name}), name)
	same(t, "beyond it", shortHostList([]string{name + "x"}), name+"... (1 nodes)")
}
