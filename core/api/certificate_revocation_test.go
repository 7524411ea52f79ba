package api

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

func TestRevocationIsValidatedAndSparesTheLeader(t *testing.T) {
	type request = wire.RevokeCertificatesRequest
	f := newFixture(t)
	f.refuse = refusing[core.RevokeCertificates]
	revoke := func(q *request) error { return errOf(ask(asAdmin, certificateService{f.server}.Revoke, q)) }
	coded(t, "without TLS", revoke(&request{}), "revocation_needs_tls")
	s := f.withCA()
	own, elsewhere := f.config.Credentials.Leaf(), with(*s, func(s *site) { s.cluster = "test" })
	renewed := valueOf(pki.ReadCertificates(valueOf(s.authority.Renew(own, time.Minute, time.Now()))))[0]
	for name, c := range map[string]struct {
		q    *request
		want core.Code
	}{
		"nothing":                       {&request{}, "revocation_count_invalid"},
		"too many":                      {&request{Certificates: make([][]byte, maxRevocationsAtOnce+1)}, "revocation_count_invalid"},
		"as many as allowed, all empty": {&request{Certificates: make([][]byte, maxRevocationsAtOnce)}, "certificate_invalid"},
		"another cluster's":             {&request{Certificates: [][]byte{elsewhere.leaf(pki.Agent, "n1", 0).Raw}}, "certificate_foreign"},
		"the CA's":                      {&request{Certificates: [][]byte{f.config.Credentials.Root().Raw}}, "certificate_foreign"},
		"the leader's key":              {&request{Certificates: [][]byte{renewed.Raw}}, "revocation_of_leader"},
		"the leader's name":             {&request{Role: "controller", Names: []string{"ctl-1"}}, "revocation_of_leader"},
		"another key of that name":      {&request{Certificates: [][]byte{s.leaf(pki.Controller, "ctl-1", 0).Raw}}, injected},
		"another controller":            {&request{Role: "controller", Names: []string{"ctl-2"}}, injected},
		"an agent of the leader's name": {&request{Role: "agent", Names: []string{"ctl-1"}}, injected},
	} {
		coded(t, name, revoke(c.q), c.want)
	}
	ofKind(t, "an invalid serial number", revoke(&request{Serials: []string{"xyz"}}), core.Invalid)
	ofKind(t, "an unknown role", revoke(&request{Role: "king", Names: []string{"n1"}}), core.Invalid)
}

func TestRevocationFindsTheAgentOfASerialNumberOrName(t *testing.T) {
	f := newFixture(t)
	s := f.withCA()
	first := core.Certificate{Role: "agent", Name: "n1", Serial: "0a", Key: "k"}
	f.must(core.RecordCertificate{Certificate: with(first, func(c *core.Certificate) { c.Serial = "0b" }), Previous: first})
	n2 := pki.Describe(s.leaf(pki.Agent, "n2", 0))
	f.must(core.RecordCertificate{Certificate: with(n2, func(c *core.Certificate) { c.Serial = "0c" })})
	for serial, want := range map[string]string{"0a": "n1", "0b": "n1", n2.Serial: "n2", "0d": ""} {
		same(t, "serial "+serial, valueOf(f.server.revocationsOf(&wire.RevokeCertificatesRequest{Serials: []string{serial}}))[0].Name, want)
	}
	for role, want := range map[string]string{"agent": "k", "user": ""} {
		same(t, role+" n1", valueOf(f.server.revocationsOf(&wire.RevokeCertificatesRequest{Role: role, Names: []string{"n1"}}))[0].Key,
			want)
	}
}

func (f *fixture) joinToken(id, hosts string, reusable bool, life time.Duration) {
	f.must(core.CreateToken{Token: core.Token{
		ID: id, Hash: id, Role: core.TokenAgent, Name: hosts, Hosts: hosts, Reusable: reusable, ExpiresAt: time.Now().Add(life),
	}})
}

func TestRevocationNotesTheAccessThatRemains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for name, role := range map[string]string{"n1": "agent", "n2": "agent", "n3": "agent", "ctl-2": "controller"} {
			f.must(core.RecordCertificate{Certificate: core.Certificate{Role: role, Name: name, Serial: name}})
		}
		f.storeToken("ann", rpc.NewToken(rpc.NoPin+rpc.NoPin))
		f.joinToken("valid", "n2", true, time.Hour)
		f.joinToken("expired", "n3", true, time.Second)
		time.Sleep(time.Minute)
		for holder, notes := range map[[2]string]int{
			{"user", "ann"}: 1, {"user", "bob"}: 0, {"agent", "n1"}: 0, {"agent", "n2"}: 1, {"agent", "n3"}: 0, {"agent", "n4"}: 1,
			{"agent", "ctl-2"}: 1,
		} {
			same(t, fmt.Sprint(holder), len(f.server.remainingAccess([]core.Revocation{{Role: holder[0], Name: holder[1]}})), notes)
		}
	})
}

func TestRevocationOfANameAnswersInTheNextSecondAndExpiresWithTheCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began := newFixture(t), time.Now()
		f.withCA()
		s := certificateService{f.server}
		valueOf(ask(asAdmin, s.Revoke, &wire.RevokeCertificatesRequest{Serials: []string{"0a"}}))
		same(t, "the wait for a serial number", time.Since(began), 0)
		valueOf(ask(asAdmin, s.Revoke, &wire.RevokeCertificatesRequest{Role: "user", Names: []string{"ann"}}))
		same(t, "for a name", time.Since(began), time.Second)
		same(t, "listed", len(valueOf(ask(asAdmin, s.ListRevoked, &wire.ListRevokedRequest{})).Revocations), 2)
		time.Sleep(time.Hour)
		same(t, "after the CA has expired", len(valueOf(ask(asAdmin, s.ListRevoked, &wire.ListRevokedRequest{})).Revocations), 0)
	})
}
