package api

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// lossySite is two controllers with TLS and one state. It records every effect of a write, and can lose a reply.
type lossySite struct {
	asked []string // the controller of the last admin

	*replica // the first leader
	pki      *site
	other    *replica

	loseNext atomic.Pointer[string] // a procedure
	onLoss   func()

	mu      sync.Mutex
	effects []string
	members []*wire.MemberStatus
}

func newLossySite(t *testing.T) *lossySite {
	s := &lossySite{pki: newSite(t), onLoss: func() {}}
	store, apply := state.New(), &sync.Mutex{}
	s.members = []*wire.MemberStatus{{Name: "ctl-1", Voter: true}, {Name: "ctl-2", Voter: true}, {Name: "ctl-3"}}
	s.replica, s.other = s.serve(unserved(t, "ctl-1", store, apply, false)), s.serve(unserved(t, "ctl-2", store, apply, false))
	s.other.follows("ctl-1", s.address)
	s.must(core.ReplaceSpec{Spec: core.ClusterSpec{Rights: core.Rights{Admins: []string{"root"}}}})
	return s
}

func (s *lossySite) serve(r *replica) *replica {
	config := r.server.config
	config.Credentials = s.pki.credentials(config.Name)
	config.Authority = func() (*pki.Authority, error) { return s.pki.authority, nil }
	fakes := recordingFakes{site: s, replica: r}
	config.Replica, config.Members, config.LiveJobs, config.Agents = fakes, fakes, fakes, recordingAgents{Agents: config.Agents, site: s}
	config.Steps = &StepConfig{Managers: fakes}
	config.Reload = func() ([]string, error) { return []string{"reloaded"}, s.record("reload") }
	config.TakeOverArchive = func(context.Context) (int, error) { return 2, s.record("take the archive over") }
	config.ResetStatistics = func() { _ = s.record("reset statistics") }
	r.server = NewServer(config)

	handler := r.server.Handler()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		lose := s.loseNext.Load()
		if lose == nil || !r.leads.Load() || request.URL.Path != *lose {
			handler.ServeHTTP(w, request)
			return
		}
		reply := httptest.NewRecorder()
		handler.ServeHTTP(reply, request)
		if reply.Code == http.StatusNotImplemented { // the client sends it again without its key
			http.NotFound(w, request)
			return
		}
		s.loseNext.Store(nil)
		s.onLoss()
		_ = request.Context().Value(socketKey{}).(net.Conn).Close()
	}))
	server.Listener = tls.NewListener(server.Listener, config.Credentials.Server("h2"))
	server.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(withConnection(ctx, conn), socketKey{}, conn)
	}
	server.Start()
	r.t.Cleanup(server.Close)
	r.t.Cleanup(r.server.peers.Close)
	r.address = server.Listener.Addr().String()
	return r
}

type socketKey struct{}

// failOver makes the second controller the leader.
func (s *lossySite) failOver() {
	s.other.leads.Store(true)
	s.follows("ctl-2", s.other.address)
}

func (s *lossySite) record(format string, args ...any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.effects = append(s.effects, fmt.Sprintf(format, args...))
	return nil
}

// takeEffects returns and clears the effects so far.
func (s *lossySite) takeEffects() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	effects := s.effects
	s.effects = nil
	return effects
}

func (s *lossySite) admin(address string) *apiclient.Client {
	s.asked = []string{address}
	c, err := apiclient.New([]string{address}, apiclient.WithRetryTimeout(time.Minute), s.pki.as(pki.User, "root", time.Now()))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(c.Close)
	return c
}

type recordingAgents struct {
	Agents
	site *lossySite
}

func (a recordingAgents) Signal(job *core.Job, signal int32, _ wire.SignalScope) error {
	return a.site.record("signal %d to %d", signal, job.ID)
}

// recordingFakes are the log, the membership and the running jobs of a lossySite.
type recordingFakes struct {
	noSteps
	*replica
	site *lossySite
}

func (f recordingFakes) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	if _, err := wire.EncodeCommandFor(command, wire.FeatureLevel); err != nil {
		return nil, err
	}
	result, err := f.replica.Propose(ctx, command)
	if keyed, ok := command.(core.Keyed); ok {
		command = keyed.Command
	}
	if audited, ok := command.(core.Audited); ok {
		command = audited.Command
	}
	if _, bookkeeping := command.(core.RecordEvents); !bookkeeping {
		_ = f.site.record("%T", command)
	}
	return result, err
}

func (f recordingFakes) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	for _, command := range commands {
		_ = f.site.record("%T", command)
	}
	return f.replica.ProposeEach(ctx, commands)
}

func (f recordingFakes) Notify(_ context.Context, job *core.Job, message string) error {
	return f.site.record("%q to %d", message, job.ID)
}

func (f recordingFakes) SetStepTimeLimit(_ context.Context, job *core.Job, _ *wire.StepTimeLimit) error {
	return f.site.record("limit a step of %d", job.ID)
}

func (f recordingFakes) SignalStep(_ context.Context, job *core.Job, _ core.StepID, signal int32, _ string) error {
	return f.site.record("signal %d to a step of %d", signal, job.ID)
}

func (f recordingFakes) Members() []*wire.MemberStatus {
	f.site.mu.Lock()
	defer f.site.mu.Unlock()
	return slices.Clone(f.site.members)
}

// replace changes a member, and then loses the leadership if the test asks for it, so that no reply is stored.
func (f recordingFakes) replace(name string, with ...*wire.MemberStatus) error {
	f.site.mu.Lock()
	f.site.members = append(slices.DeleteFunc(f.site.members, func(m *wire.MemberStatus) bool { return m.GetName() == name }), with...)
	f.site.mu.Unlock()
	f.site.onLoss()
	return f.site.record("change %s", name)
}

func (f recordingFakes) Add(_ context.Context, address string) (*wire.MemberStatus, error) {
	added := &wire.MemberStatus{Name: "ctl-4", RaftAddress: address}
	return added, f.replace("ctl-4", added)
}

func (f recordingFakes) Promote(_ context.Context, name string) error {
	return f.replace(name, &wire.MemberStatus{Name: name, Voter: true})
}

func (f recordingFakes) Demote(_ context.Context, name string) error {
	return f.replace(name, &wire.MemberStatus{Name: name, Role: "standby"})
}

func (f recordingFakes) Remove(_ context.Context, name string) error { return f.replace(name) }

func (f recordingFakes) Transfer(context.Context, string) (string, error) {
	f.site.failOver()
	return "ctl-2", f.site.record("transfer")
}
