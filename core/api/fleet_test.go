package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// fakeStreams has every agent connected, or none.
type fakeStreams struct {
	connected atomic.Bool
	since     time.Time
}

func (f *fakeStreams) Connected(*core.Node) bool { return f.connected.Load() }
func (f *fakeStreams) LeadingSince() time.Time   { return f.since }

// signing returns a replica with the CA key that is not served yet.
func (s *site) signing(t *testing.T, streams *fakeStreams) *replica {
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.config.Credentials, r.server.config.Fleet.Streams = s.credentials("ctl-1"), streams
	r.server.config.Authority = func() (*pki.Authority, error) { return s.authority, nil }
	return r
}

// aged returns a certificate with a lifetime of 40 minutes, and an option that presents it.
func (s *site) aged(role pki.Role, name string, age time.Duration) (*x509.Certificate, apiclient.Option) {
	signer, key, _ := pki.NewKey()
	terms := pki.Terms{Holder: pki.Holder{Cluster: s.cluster, Role: role, Name: name}, Life: 40 * time.Minute}
	cert, _ := s.authority.Issue(terms, signer.Public(), time.Now().Add(-age))
	own, err := tls.X509KeyPair(cert, key)
	if err != nil {
		s.t.Fatal(err)
	}
	return own.Leaf, apiclient.WithTLS(s.trust.Client(func() *tls.Certificate { return &own }))
}

func wantRefusal(t *testing.T, err error, kind core.Kind, text string) {
	t.Helper()
	if core.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
}

func TestRenewalAndRevocationThroughAFollower(t *testing.T) {
	s, ctx := newSite(t), t.Context()
	leader := s.signing(t, &fakeStreams{})
	leader.socket = t.TempDir() + "/s"
	leader.serve()
	follower := s.secured("ctl-2", leader.store, leader.apply)
	follower.follows("ctl-1", leader.address)

	_, young := s.aged(pki.Agent, "n1", 0)
	if answer, err := follower.clientAs(young).RenewCertificate(ctx, false); err != nil || answer.GetCertificate() != nil {
		t.Errorf("a new certificate: %v, %v", answer, err)
	}
	first, due := s.aged(pki.Agent, "n2", 35*time.Minute)
	agent := follower.clientAs(due)
	if _, err := agent.RenewCertificate(ctx, true); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(follower.server.CertificateWarnings(), "\n"); !strings.Contains(got, "expire soon on n2") ||
		!strings.Contains(got, "tls.ca_key") {
		t.Errorf("a controller without the CA key warns %q", got)
	}
	answer, err := agent.RenewCertificate(ctx, false)
	if err != nil {
		t.Fatal(err)
	}
	second := describePEM(answer.GetCertificate())
	_, certs, err := leader.local().NodesAndCertificates(ctx, false)
	if err != nil || len(certs) != 2 || certs[1].Serial != second.Serial || second.Key != pki.Describe(first).Key {
		t.Errorf("after the renewal to %+v the certificates are %+v (%v)", second, certs, err)
	}

	_, _, err = leader.local().RevokeCertificates(ctx, apiclient.RevokeRequest{Role: "controller", Names: []string{"ctl-1"}})
	wantRefusal(t, err, core.Conflict, "member transfer")
	if _, _, err := follower.local().RevokeCertificates(ctx, apiclient.RevokeRequest{Serials: []string{second.Serial}}); err != nil {
		t.Fatal(err)
	}
	_, err = agent.RenewCertificate(ctx, false)
	wantRefusal(t, err, core.Denied, "certificate revoked: agent n2")
	if events, err := leader.local().Audit(ctx, apiclient.AuditFilter{}); err != nil ||
		!strings.Contains(events[len(events)-1].Target, "agent n2 serial "+second.Serial) {
		t.Errorf("the audit log is %+v (%v)", events, err)
	}

	_, ann := s.aged(pki.User, "ann", 35*time.Minute)
	leader.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{Admins: []string{"ann"}}}})
	_, err = follower.clientAs(ann).RenewCertificate(ctx, false)
	wantRefusal(t, err, core.Invalid, "rowel tls renew")
	if _, _, err := leader.local().RevokeCertificates(ctx, apiclient.RevokeRequest{Role: "user", Names: []string{"ann"}}); err != nil {
		t.Fatal(err)
	}
	_, err = follower.clientAs(ann).Status(ctx)
	wantRefusal(t, err, core.Denied, "certificate revoked: user ann")
	_, ann = s.aged(pki.User, "ann", 0)
	if _, err := follower.clientAs(ann).Status(ctx); err != nil {
		t.Errorf("a certificate issued after the revocation: %v", err)
	}
}

func TestExpiredAgentStreamSurvivesAReloadButNotRevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		r := s.signing(t, &fakeStreams{})
		cert, _ := s.aged(pki.Agent, "n1", 0)
		holder, _ := pki.HolderOf(cert)
		conn := r.shows(holder)
		conn.checked.Store(&certificateCheck{ // by CAs that have been reloaded since
			holder: holder, until: time.Now().Add(-time.Second), chain: []*x509.Certificate{cert}, cert: pki.Describe(cert),
		})
		ctx := context.WithValue(context.WithValue(t.Context(), connectionKey{}, conn), callerKey{}, identity{agent: "n1"})
		ctx, release := r.server.whileAuthorized(ctx, wireconnect.AgentServiceConnectProcedure, http.Header{})
		defer release()
		go func() { _ = r.server.watchRevocations(ctx) }()
		if time.Sleep(time.Minute + time.Second); ctx.Err() != nil {
			t.Fatalf("the stream ended: %v", context.Cause(ctx))
		}
		r.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: pki.Serial(cert)}}})
		time.Sleep(time.Second)
		wantRefusal(t, context.Cause(ctx), core.Denied, "certificate revoked")
	})
}

func TestReusableTokenNeverTakesTheNameOfARunningAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		streams := &fakeStreams{since: time.Now()}
		r := newSite(t).signing(t, streams)
		create := func(role, names string) (*wire.CreateTokenResponse, error) {
			return accessService{r.server}.createToken(t.Context(), identity{User: "root", Role: core.RoleAdmin},
				&wire.CreateTokenRequest{Role: role, Name: names, Reusable: true})
		}
		_, err := create("controller", "ctl-2")
		wantRefusal(t, err, core.Invalid, "one name and one use")
		token, err := create("agent", "n[1-2],login")
		if err != nil {
			t.Fatal(err)
		}
		enrol := func(role, name string) error {
			_, request, _ := pki.NewRequest()
			_, err := accessService{r.server}.enrol(t.Context(), anonymous,
				&wire.EnrolRequest{Secret: token.GetSecret(), Request: request, Role: role, Name: name})
			return err
		}
		wantRefusal(t, enrol("", "n3"), core.Denied, "covers")
		wantRefusal(t, enrol("controller", "n1"), core.Denied, "covers")
		wantRefusal(t, enrol("", ""), core.Invalid, "--name")
		succeed := func(name string) {
			t.Helper()
			if err := enrol("agent", name); err != nil {
				t.Fatal(err)
			}
		}
		succeed("login")
		wantRefusal(t, enrol("", "login"), core.Denied, "name in use")
		time.Sleep(checkInWindow)
		succeed("login")

		r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 1}, Agent: "a"})
		streams.connected.Store(true)
		wantRefusal(t, enrol("", "n1"), core.Denied, "name in use")
		_, err = nodeAdminService{r.server}.remove(t.Context(), identity{}, &wire.RemoveNodesRequest{Names: []string{"n1"}})
		wantRefusal(t, err, core.Conflict, "--force")

		time.Sleep(time.Minute)
		streams.connected.Store(false)
		streams.since = time.Now() // a failover
		wantRefusal(t, enrol("", "n1"), core.Denied, "name in use")
		time.Sleep(reconnectWindow)
		succeed("n1")
	})
}

func TestAgentMayBeAliveWhileItCouldStillReconnect(t *testing.T) {
	register := func(f *fixture) { f.register("n1") }
	busy := func(f *fixture) { f.running() }
	checkIn := func(f *fixture) { f.recordAgent("n1", time.Hour, ""); f.server.checkIns.note("n1", time.Now()) }
	for name, c := range map[string]struct {
		setUp func(*fixture)
		later time.Duration
		alive bool
	}{
		"an idle node":                {register, 0, false},
		"a busy node":                 {busy, reconnectWindow - 1, true},
		"a busy node that is silent":  {busy, reconnectWindow, false},
		"before the leader is ready":  {func(f *fixture) { register(f); f.config.Fleet.Streams = &fakeStreams{} }, time.Hour, true},
		"a login node":                {checkIn, 0, true},
		"a login node that's removed": {func(f *fixture) { checkIn(f); f.must(core.RemoveNodes{Names: []string{"n1"}}) }, 0, false},
		"one that is revoked": {func(f *fixture) {
			checkIn(f)
			f.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: "n1"}}})
		}, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			c.setUp(f)
			time.Sleep(c.later)
			same(t, name, f.server.agentAlive("n1"), c.alive)
		})
	}
}

func TestUnknownNodeIsNotConnected(t *testing.T) {
	f, streams := newFixture(t), &fakeStreams{}
	streams.connected.Store(true)
	f.config.Fleet.Streams = streams
	sameList(t, "unknown and known", []bool{f.server.connected(nil), f.server.connected(&core.Node{})}, false, true)
}
