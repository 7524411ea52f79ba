package api

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// oneFollower is a follower as a new leader sees it, which has not had its answers for long.
type oneFollower struct {
	fakeMembers
	address atomic.Value
}

func (m *oneFollower) Members() []*wire.MemberStatus {
	return []*wire.MemberStatus{{Voter: true, Health: "unstable", ApiAddress: m.address.Load().(string), LastContact: timestamppb.Now()}}
}

// standingBy is an agent with a stream to the leader and a standby connection to the follower.
type standingBy struct {
	leader, follower *replica
	members          oneFollower
	dial             agent.Dialer
	stream           agent.Stream
	options          rpc.Options
	handshakes       atomic.Int32
	lost             chan error
}

func newStandingBy(t *testing.T) *standingBy {
	testenv.Slow(t)
	t.Parallel()
	s, store, apply := newSite(t), state.New(), &sync.Mutex{}
	b := &standingBy{lost: make(chan error, 1)}
	b.leader, b.follower = unserved(t, "ctl-1", store, apply, false), unserved(t, "ctl-2", store, apply, false)
	b.follower.leads.Store(false)
	b.leader.server.config.Members = &b.members
	for _, r := range []*replica{b.follower, b.leader} {
		r.server.config.Credentials, r.socket = s.credentials(r.server.config.Name), filepath.Join(t.TempDir(), "s")
		r.server.config.Agents = welcomingAgents{name: r.server.config.Name}
		r.serve()
		b.members.address.Store(b.follower.address)
	}
	var o rpc.Options
	s.as(pki.Agent, "n1", time.Now())(&o)
	verify := o.TLS.VerifyConnection
	o.TLS.VerifyConnection = func(state tls.ConnectionState) error {
		b.handshakes.Add(1)
		return verify(state)
	}
	b.dial, b.options = StandbyDialer(t.Context(), apiclient.WithTLS(o.TLS)), o
	b.stream = b.register(t, b.leader.address, "ctl-1")
	go func() {
		_, err := b.stream.Receive()
		b.lost <- err
	}()
	b.awaitStandbys(t, 1)
	return b
}

type welcomingAgents struct {
	Agents
	name string
}

func (a welcomingAgents) Serve(ctx context.Context, _ string, stream dispatch.Stream) error {
	if _, err := stream.Receive(); err != nil {
		return err
	}
	err := stream.Send(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Welcome{Welcome: &wire.Welcome{Leader: a.name}}})
	<-ctx.Done()
	return err
}

func (b *standingBy) register(t *testing.T, address, leader string) agent.Stream {
	t.Helper()
	stream := valueOf(b.dial(t.Context(), address))
	_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: "n1"}}}})
	same(t, "the leader", valueOf(stream.Receive()).GetWelcome().GetLeader(), leader)
	return stream
}

func (b *standingBy) awaitStandbys(t *testing.T, want int) {
	t.Helper()
	watch := &b.follower.server.elections
	for late := time.Now().Add(standbyCheck / 2); ; time.Sleep(10 * time.Millisecond) {
		watch.mu.Lock()
		got := len(watch.timers)
		watch.mu.Unlock()
		if got == want {
			return
		} else if time.Now().After(late) {
			t.Fatalf("the follower has %d standby connections, want %d", got, want)
		}
	}
}

func TestFailoverNeedsNoHandshake(t *testing.T) {
	b := newStandingBy(t)
	b.follower.leads.Store(true)
	b.follower.server.elections.notify(invitedAtOnce)
	b.leader.stop()
	var next *agent.NotLeaderError
	if err := <-b.lost; !errors.As(err, &next) {
		t.Fatalf("the stream ended with %v, want the new leader", err)
	}
	same(t, "the lost connection is closed", errors.Is(b.stream.CloseResponse(), net.ErrClosed), true)
	b.register(t, next.Leader, "ctl-2")
	same(t, "handshakes", b.handshakes.Load(), 2)
}

func TestStandbyEndsWithItsCertificate(t *testing.T) {
	b := newStandingBy(t)
	b.leader.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: b.leader.store.View().AgentCertificate("n1").Serial}}})
	b.awaitStandbys(t, 0)
	wantRefusal(t, <-b.lost, core.Denied, "certificate revoked")
}

func TestAgentLeavesAFollowerThatTheLeaderNoLongerNames(t *testing.T) {
	b := newStandingBy(t)
	b.follower.leads.Store(true) // its invitation must not take the agent from a working leader
	b.members.address.Store("")
	b.awaitStandbys(t, 0)
	same(t, "lost streams", len(b.lost), 0)
}

func TestOnlyANewLeaderListsAnUnstableFollower(t *testing.T) {
	members := &oneFollower{}
	members.address.Store("ctl-2:7070")
	s := &Server{config: Config{Credentials: newSite(t).credentials("ctl-1"), Members: members}}
	for _, step := range []struct {
		elected bool
		want    string
	}{{false, ""}, {true, "ctl-2:7070"}, {false, "ctl-2:7070"}} {
		s.listFollowers(step.elected)
		same(t, "followers", s.listedFollowers(), step.want)
	}
}

func TestAgentReturnsToALivingLeaderWithoutAwaitingAnElection(t *testing.T) {
	b := newStandingBy(t)
	_ = b.stream.CloseResponse()
	var next *agent.NotLeaderError
	if err := <-b.lost; !errors.As(err, &next) {
		t.Fatalf("the stream ended with %v, want the same leader", err)
	}
	b.register(t, next.Leader, "ctl-1")
	same(t, "handshakes", b.handshakes.Load(), 3)
}

func TestInvitationsArePacedAndRevocationsAreNot(t *testing.T) {
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	synctest.Test(t, func(t *testing.T) {
		const streams = 20_000
		var checked, invited atomic.Int32
		for range streams {
			defer r.server.revocations.repeat(time.Hour, func() { checked.Add(1) })()
			defer r.server.elections.repeat(time.Hour, func() { invited.Add(1) })()
		}
		r.server.config.Leader = func() Leader { return Leader{Self: true} }
		go func() { _ = r.server.watchRevocations(t.Context()) }()
		synctest.Wait()
		same(t, "first invitations", invited.Load(), invitedAtOnce)
		r.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: "01"}}})
		time.Sleep(time.Second / 2)
		synctest.Wait()
		if got := checked.Load(); got < streams {
			t.Errorf("%d of %d streams were checked when the revocation was seen", got, streams)
		}
		if got := invited.Load(); got > streams/2 {
			t.Errorf("%d of %d agents were invited by then", got, streams)
		}
		time.Sleep(time.Minute)
		same(t, "invitations", invited.Load(), streams)
	})
}

func TestALostLeaderHurriesMissingStandbyConnections(t *testing.T) {
	b := newStandingBy(t)
	b.follower.leads.Store(true)
	s := newStandbyDialer(t.Context(), apiclient.WithTLS(b.options.TLS))
	s.connected.Store(1) // to a follower that loses the election
	s.onFollowers(agentconn.Standbys{Addresses: []string{b.follower.address}, Within: 1000 * time.Hour})
	for range 20 {
		if s.awaitInvitation(t.Context(), time.Second) != nil {
			return
		}
	}
	t.Error("no invitation came")
}
