package api

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// site is the authority of a cluster.
type site struct {
	t         testing.TB
	cluster   string // that its certificates name
	dir       string
	authority *pki.Authority
	trust     *pki.Trust
}

func newSite(t testing.TB) *site {
	t.Helper()
	cert, key, err := pki.NewAuthority("prod", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, cluster: "prod", dir: t.TempDir()}
	if s.authority, err = pki.ReadAuthority(cert, key); err != nil {
		t.Fatal(err)
	}
	if s.trust, err = pki.ReadTrust("prod", cert); err != nil {
		t.Fatal(err)
	}
	s.write("ca.pem", cert)
	return s
}

func (s *site) write(name string, text []byte) string {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// issue returns the files of a certificate that is valid from a time on for a minute.
func (s *site) issue(role pki.Role, name string, from time.Time) pki.Files {
	s.t.Helper()
	signer, key, err := pki.NewKey()
	if err != nil {
		s.t.Fatal(err)
	}
	cert, err := s.authority.Issue(pki.Terms{Holder: pki.Holder{Cluster: s.cluster, Role: role, Name: name}, Life: time.Minute}, signer.Public(), from)
	if err != nil {
		s.t.Fatal(err)
	}
	return pki.Files{CA: filepath.Join(s.dir, "ca.pem"), Cert: s.write(name+".pem", cert), Key: s.write(name+".key", key)}
}

// as makes a client show a certificate.
func (s *site) as(role pki.Role, name string, from time.Time) apiclient.Option {
	s.t.Helper()
	files := s.issue(role, name, from)
	own, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		s.t.Fatal(err)
	}
	return apiclient.WithTLS(s.trust.Client(func() *tls.Certificate { return &own }))
}

// credentials returns those of a controller.
func (s *site) credentials(name string) *pki.Credentials {
	s.t.Helper()
	credentials, err := pki.Open(s.issue(pki.Controller, name, time.Now()), "prod", name, pki.Controller)
	if err != nil {
		s.t.Fatal(err)
	}
	return credentials
}

// secured returns a leading replica that speaks TLS, whose admin is ann.
func (s *site) secured(name string, store *state.Store, apply *sync.Mutex) *replica {
	s.t.Helper()
	r := unserved(s.t, name, store, apply, false)
	r.server.config.Credentials = s.credentials(name)
	r.socket = filepath.Join(s.t.TempDir(), "s")
	r.serve()
	return r
}

// shows returns a connection in TLS whose other end is known already.
func (r *replica) shows(holder pki.Holder) *connection {
	conn := &connection{secure: &tls.Conn{}, address: "192.0.2.1:1"}
	conn.checked.Store(&certificateCheck{trust: r.server.config.Credentials.Trust(), holder: holder, until: time.Now().Add(time.Hour)})
	return conn
}

func (r *replica) clientAs(option apiclient.Option) *apiclient.Client {
	r.t.Helper()
	client, err := apiclient.New([]string{r.address}, apiclient.WithRetryTimeout(2*time.Second), option)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	return client
}

func TestRemoteCallersAreWhomTheirCertificatesName(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann"}}}})
	r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	stranger, now := newSite(t), time.Now()
	test := *s // another cluster by the same authority
	test.cluster = "test"
	for _, tc := range []struct {
		name string
		as   apiclient.Option
		want string // in the refusal; empty: it may
	}{
		{"an operator", s.as(pki.User, "ann", now), ""},
		{"a user", s.as(pki.User, "bob", now), "permission denied: user bob cannot drain nodes without the operator role (current role: user)"},
		{"an agent", s.as(pki.Agent, "n1", now), "agents can only run jobs"},
		{"nobody", apiclient.WithTLS(s.trust.Client(nil)), "not authenticated"},
		{"an operator of another cluster", test.as(pki.User, "ann", now), "but this is cluster prod"},
		{"an operator of yesterday", s.as(pki.User, "ann", now.Add(-24*time.Hour)), "expired on"},
		{"an operator by another authority", func(m *rpc.Options) {
			stranger.as(pki.User, "ann", now)(m)
			m.TLS.VerifyConnection = nil // it is the server that judges here
		}, "not signed by a trusted CA"},
	} {
		err := r.clientAs(tc.as).Drain(t.Context(), []string{"n1"}, "test")
		if tc.want == "" && err != nil || tc.want != "" && (core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s gets %v, want %q", tc.name, err, tc.want)
		}
	}
}

// TestNobodySpeaksForOthersButControllers: the headers of a request that is passed on are for
// them alone.
func TestNobodySpeaksForOthersButControllers(t *testing.T) {
	s := newSite(t)
	store, apply := state.New(), &sync.Mutex{}
	leader, follower := s.secured("ctl-1", store, apply), s.secured("ctl-2", store, apply)
	follower.follows("ctl-1", leader.address)
	leader.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	bob := follower.clientAs(s.as(pki.User, "bob", time.Now()))
	if err := bob.Drain(t.Context(), []string{"n1"}, "test"); core.KindOf(err) != core.Denied {
		t.Errorf("through a follower bob drains a node: %v", err)
	}
	if jobs, err := bob.Jobs(t.Context(), apiclient.JobFilter{}); err != nil || len(jobs) != 0 {
		t.Errorf("through a follower bob looks: %v, %v", jobs, err)
	}
	header := http.Header{}
	leader.server.forwardIdentity(identity{User: "root", Role: core.RoleAdmin}, header)
	for role, want := range map[pki.Role]string{pki.User: "bob", pki.Controller: "root"} {
		conn := leader.shows(pki.Holder{Cluster: "prod", Role: role, Name: "bob"})
		if id, err := leader.server.remoteIdentity(t.Context(), conn, header); err != nil || id.User != want {
			t.Errorf("a %s that says it speaks for root is %+v (%v)", role, id, err)
		}
	}
	if err := follower.local().Drain(t.Context(), []string{"n1"}, "test"); err != nil {
		t.Errorf("the controller's own user, through a follower: %v", err)
	}
}

func TestAgentSpeaksForItsOwnNodeAlone(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	heard := make(chan error, 1)
	r.agents.serve = func(stream dispatch.Stream) error {
		_, err := stream.Receive()
		heard <- err
		return err
	}
	dial := AgentDialer(s.as(pki.Agent, "n1", time.Now()))
	for node, own := range map[string]bool{"n1": true, "n2": false} {
		ctx, cancel := context.WithCancel(t.Context())
		stream, err := dial(ctx, r.address)
		if err == nil {
			err = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: node}}}})
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := <-heard; (err == nil) != own {
			t.Errorf("the agent of n1 says that it is %s: %v", node, err)
		}
		cancel()
	}
}

func TestClientRefusesAControllerThatIsNone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s, other := newSite(t), newSite(t)
	impostor := other.secured("ctl-1", state.New(), &sync.Mutex{})
	_, err := impostor.clientAs(s.as(pki.User, "ann", time.Now())).Jobs(t.Context(), apiclient.JobFilter{})
	if core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "not signed by a trusted CA") || strings.Contains(err.Error(), "check that one is running") {
		t.Errorf("got %v", err)
	}
	plain := alone(t, false)
	_, err = plain.clientAs(s.as(pki.User, "ann", time.Now())).Jobs(t.Context(), apiclient.JobFilter{})
	if core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "TLS") {
		t.Errorf("a controller without TLS: %v", err)
	}
	_, err = impostor.client(impostor.address).Jobs(t.Context(), apiclient.JobFilter{})
	if err == nil || !strings.Contains(err.Error(), "rowel login") {
		t.Errorf("without TLS to a controller that has it: %v", err)
	}
}

// TestIDTokensStandForTheirUsersButNotForRoot: the provider is the site's, root the machine's.
func TestIDTokensStandForTheirUsersButNotForRoot(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	r.server.fakeNames().add("bob", otherUID)
	r.server.config.IDToken = func(_ context.Context, token string) (string, error) {
		if name, ok := strings.CutPrefix(token, "good."); ok {
			return name, nil
		}
		return "", core.Errorf(core.Denied, "it does not count")
	}
	r.must(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Rights: core.Rights{Operators: []string{"ann"}}}})
	r.must(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8, MemoryMiB: 1024}, Agent: "a"})
	for token, want := range map[string]string{
		"good.ann": "", "good.bob": "without the operator role", "good.root": "who is root here", "good.a b": "no valid user name", "bad": "does not count",
	} {
		client, err := apiclient.New([]string{r.address}, apiclient.WithRetryTimeout(2*time.Second), apiclient.WithTLS(s.trust.Client(nil)), apiclient.WithToken(token))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		err = client.Drain(t.Context(), []string{"n1"}, "test")
		if want == "" && err != nil || want != "" && (core.KindOf(err) != core.Denied || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", token, err, want)
		}
	}
}
