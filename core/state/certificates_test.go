package state

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// certificate returns an agent's certificate that is issued now.
func (r *replica) certificate(name, serial, key string) core.Certificate {
	r.now = r.now.Add(time.Minute)
	at := r.now.UTC()
	return core.Certificate{Role: "agent", Name: name, Serial: serial, Key: key, IssuedAt: at, ExpiresAt: at.Add(time.Hour)}
}

func (r *replica) revoke(revocation core.Revocation) {
	r.now = r.now.Add(time.Minute)
	revocation.ExpiresAt = r.now.Add(24 * time.Hour).UTC()
	r.accepted(core.RevokeCertificates{Revocations: []core.Revocation{revocation}})
}

func (r *replica) joinToken(id string, reusable bool) {
	r.now = r.now.Add(time.Minute)
	r.accepted(core.CreateToken{Token: core.Token{
		ID: id, Hash: "h", Role: "agent", Name: "n[1-3]", Hosts: "n[1-3]", Reusable: reusable, ExpiresAt: r.now.Add(time.Hour),
	}})
}

// revoked also compares the list of all agents' certificates with the check of each.
func (r *replica) revoked(cert core.Certificate) bool {
	view := r.View()
	for known, listed := range view.CheckedAgentCertificates() {
		if checked := view.CheckCertificate(known.Certificate); (listed == nil) != (checked == nil) {
			r.t.Errorf("certificate %s is listed with the error %v instead of %v", known.Serial, listed, checked)
		}
	}
	return view.CheckCertificate(cert) != nil
}

func TestRevocationCoversRenewalsOfAKey(t *testing.T) {
	r := newReplica(t)
	first, second, other := r.certificate("n1", "01", "k"), r.certificate("n1", "02", "k"), r.certificate("n1", "03", "kk")
	r.accepted(core.RecordCertificate{Certificate: second, Previous: first})
	want(t, "first serial", r.View().AgentCertificate("n1").FirstSerial, "01")
	r.revoke(core.Revocation{Serial: "01", Key: "k"})
	want(t, "revoked", []bool{r.revoked(first), r.revoked(second), r.revoked(other)}, []bool{true, true, false})
	r.refused(core.Denied, core.RecordCertificate{Certificate: r.certificate("n1", "04", "k"), Previous: second})

	r.revoke(core.Revocation{Role: "agent", Name: "n1", All: true})
	want(t, "issued before a revocation by name", r.revoked(other), true)
	want(t, "issued after it", r.revoked(r.certificate("n1", "05", "new")), false)
	r.refused(core.Denied, core.RecordCertificate{Certificate: r.certificate("n1", "06", "kk"), Previous: other})
	r.refused(core.Invalid, core.RevokeCertificates{Revocations: []core.Revocation{{Role: "agent", Name: "n1"}}})

	r.now = r.now.Add(48 * time.Hour)
	r.revoke(core.Revocation{Serial: "99"})
	want(t, "entries after the others expired", len(slices.Collect(r.View().Revocations())), 1)
}

func TestHostListTokens(t *testing.T) {
	r := newReplica(t)
	enrol := func(token string, cert core.Certificate) core.Command {
		return core.EnrolAgent{Token: token, Hash: "h", Certificate: cert}
	}
	r.joinToken("once", false)
	r.accepted(enrol("once", r.certificate("n1", "01", "a")))
	r.accepted(enrol("once", r.certificate("n1", "02", "a"))) // a retry after a lost answer
	r.refused(core.Denied, enrol("once", r.certificate("n1", "03", "b")))
	r.refused(core.Denied, enrol("once", r.certificate("n4", "04", "c")))
	r.refused(core.Denied, core.RedeemToken{ID: "once", Hash: "h"})
	controller := r.certificate("n2", "05", "d")
	controller.Role = "controller"
	r.refused(core.Denied, enrol("once", controller))

	r.joinToken("again", true)
	before, after := r.certificate("n2", "06", "e"), r.certificate("n2", "07", "f")
	r.accepted(enrol("again", before))
	r.accepted(enrol("again", after))
	want(t, "refused after a reboot", []bool{r.revoked(before), r.revoked(after)}, []bool{true, false})

	r.revoke(core.Revocation{Role: "agent", Name: "n2", All: true})
	r.refused(core.Denied, enrol("again", r.certificate("n2", "08", "g")))
	r.joinToken("newer", true)
	r.accepted(enrol("newer", r.certificate("n2", "09", "g")))
	r.accepted(core.RevokeToken{ID: "newer"})
	r.refused(core.Denied, enrol("newer", r.certificate("n3", "0a", "h")))
}

func TestRestoreKeepsTheRevocationsOfBothStates(t *testing.T) {
	lost, fresh := newReplica(t), newReplica(t)
	lost.revoke(core.Revocation{Serial: "01"})
	fresh.revoke(core.Revocation{Serial: "02"})
	fresh.restoreState(snapshot(t, lost.Store), true)
	for _, serial := range []string{"01", "02"} {
		want(t, "revoked "+serial, fresh.revoked(core.Certificate{Serial: serial}), true)
	}
}

func TestRemovedNodeReturnsWithAnotherAgentOnly(t *testing.T) {
	r := newReplica(t)
	register := core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 1}}
	r.accepted(register)
	r.accepted(core.RecordCertificate{Certificate: r.certificate("n1", "01", "a")})
	r.accepted(core.RecordCertificate{Certificate: r.certificate("login", "02", "b")})
	r.refused(core.NotFound, core.RemoveNodes{Names: []string{"n1", "n2"}})
	r.accepted(core.RemoveNodes{Names: []string{"n1", "login", "n1"}, Force: true, Connected: []string{"n1"}})
	want(t, "node", r.View().Node("n1"), nil)
	want(t, "retired", r.View().AgentCertificate("n1").Retired && r.View().AgentCertificate("login").Retired, true)
	r.refused(core.Conflict, register)
	register.Agent = "b"
	r.accepted(register)
	want(t, "retired after its return", r.View().AgentCertificate("n1").Retired, false)
}

func TestCertificatesSurviveASnapshot(t *testing.T) {
	const path = "testdata/snapshot-8-certificates.bin"
	r := newReplica(t)
	r.joinToken("t", true)
	r.accepted(core.EnrolAgent{Token: "t", Hash: "h", Certificate: r.certificate("n1", "01", "a")})
	r.accepted(core.RegisterNode{Name: "n1", Agent: "a", Capacity: core.Resources{CPUs: 1}})
	r.accepted(core.RemoveNodes{Names: []string{"n1"}, Connected: []string{"n1"}})
	r.revoke(core.Revocation{Role: "user", Name: "ann", Serial: "02", Key: "b", All: true, Reason: "lost", By: "root"})
	r.revoke(core.Revocation{Serial: "03"})
	if *update {
		if err := os.WriteFile(path, snapshot(t, r.Store), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	other := New()
	if err := other.Restore(bytes.NewReader(golden)); err != nil {
		t.Fatal(err)
	}
	want(t, "digest", other.View().Digest(), r.View().Digest())
	want(t, "evicted", other.View().Evicted("n1"), true)
}
