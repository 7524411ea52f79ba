package api

import (
	"context"
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOnlyMachinesRenewAndOnlyTheirOwnCAsCertificates(t *testing.T) {
	f := newFixture(t)
	s := f.withCA()
	n1, controller := s.leaf(pki.Agent, "n1", 0), identity{controller: true}
	peer := f.presenting(s.leaf(pki.Controller, "ctl-2", 0))
	for name, c := range map[string]struct {
		ctx       context.Context
		forwarded *x509.Certificate
		want      core.Code
	}{
		"an agent":                {identity{agent: "n1"}.on(f.presenting(n1)), nil, ""},
		"a controller":            {controller.on(peer), nil, ""},
		"a user through an agent": {asAdmin.on(f.presenting(n1)), nil, "renewal_needs_machine"},
		"forwarded without TLS":   {controller.context(), n1, "renewal_needs_machine"},
		"forwarded for an agent":  {controller.on(peer), n1, ""},
		"forwarded for a user":    {controller.on(peer), s.leaf(pki.User, "ann", 0), "renewal_of_user"},
	} {
		var forwarded [][]byte
		if c.forwarded != nil {
			forwarded = [][]byte{c.forwarded.Raw}
		}
		coded(t, name, errOf(f.server.chainToRenew(c.ctx, forwarded)), c.want)
	}
	ofKind(t, "of another CA", errOf(f.server.chainToRenew(controller.on(peer), [][]byte{newSite(t).leaf(pki.Agent, "n1", 0).Raw})),
		core.Denied)
	renew := func(forwarded ...[]byte) error {
		return errOf(certificateService{f.server}.Renew(controller.on(peer),
			connect.NewRequest(&wire.RenewCertificateRequest{Forwarded: forwarded})))
	}
	f.loseLeader()
	coded(t, "without a leader", renew(), "no_leader")
	f.follows("ctl-2", deadAddress(t))
	coded(t, "forwarded to a follower", renew(n1.Raw), "not_leader")
	coded(t, "with an unreachable leader", renew(), "leader_unreachable")
}

func TestRenewalSaysWhenToCallAgainAndWhatPreventsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, streams := newFixture(t), &fakeStreams{}
		s := f.withCA()
		f.register("n1")
		f.config.Fleet.Streams = streams
		due := s.leaf(pki.Agent, "n1", 35*time.Minute)
		for connected, want := range map[bool]time.Duration{true: checkInInterval, false: streamlessCheckInInterval} {
			streams.connected.Store(connected)
			same(t, "the interval", valueOf(f.server.renew(t.Context(), due, true)).NextMilliseconds, uint64(want.Milliseconds()+1))
		}
		f.refuse = refusing[core.RecordCertificate]
		coded(t, "a renewal that is not recorded", errOf(f.server.renew(t.Context(), due, false)), injected)
		f.config.Fleet.ManualRenewal = true
		if answer := valueOf(f.server.renew(t.Context(), due, false)); answer.Certificate != nil || answer.Obstacle == "" {
			t.Errorf("with manual renewal: %v", answer)
		}
		f.config.Fleet.ManualRenewal = false
		time.Sleep(2 * time.Hour)
		ofKind(t, "after the CA has expired", errOf(f.server.renew(t.Context(), due, false)), core.Conflict)
	})
}

func TestOnlyAgentsOfAnotherCAAreDueAtOnce(t *testing.T) {
	f := newFixture(t)
	s, former := f.withCA(), newSite(t)
	for cert, want := range map[*x509.Certificate]bool{
		s.leaf(pki.Agent, "own", 0): false, former.leaf(pki.Agent, "former", 0): true, former.leaf(pki.Controller, "ctl-2", 0): false,
	} {
		_, plan, err := f.server.planRenewal(pki.Describe(cert))
		must(t, err)
		same(t, cert.Subject.CommonName, plan.Due.IsZero(), want)
	}
}

func TestCertificateIsRecordedOnlyIfTheStateLacksIt(t *testing.T) {
	f := newFixture(t)
	cert := core.Certificate{Role: "agent", Name: "n1", Serial: "01", Key: "k", ExpiresAt: time.Now().Add(time.Hour)}
	recorded := func() bool {
		f.proposed = nil
		must(t, f.server.recordCertificate(t.Context(), core.RecordCertificate{Certificate: cert}))
		return len(f.proposed) > 0
	}
	same(t, "a new one", recorded(), true)
	same(t, "a known one", recorded(), false)
	f.must(core.RemoveNodes{Names: []string{"n1"}})
	same(t, "a retired one that is back", recorded(), true)
}

func TestStreamRecordsAMachinesCertificateUnlessANewerOneIsKnown(t *testing.T) {
	f := newFixture(t)
	s := f.withCA()
	first := s.leaf(pki.Agent, "n1", 10*time.Minute)
	renewed := valueOf(pki.ReadCertificates(valueOf(s.authority.Renew(first, 20*time.Minute, time.Now()))))[0]
	for _, c := range []struct {
		name string
		cert *x509.Certificate
		want int
	}{
		{"a user's", s.leaf(pki.User, "ann", 0), 0},
		{"the first", first, 1},
		{"its renewal", renewed, 1},
		{"the first again", first, 0},
		{"an older one with another key", s.leaf(pki.Agent, "n1", 20*time.Minute), 1},
	} {
		f.proposed = nil
		f.server.noteStreamCertificate(anonymous.on(f.presenting(c.cert)))
		same(t, c.name, len(f.proposed), c.want)
	}
}
