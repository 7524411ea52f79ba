package api

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// failOver stops the leader, and returns once the agent has the follower's invitation.
func (b *standingBy) failOver(t *testing.T) {
	t.Helper()
	b.follower.leads.Store(true)
	b.follower.server.elections.notify(invitedAtOnce)
	b.leader.stop()
	var next *agent.NotLeaderError
	if err := <-b.lost; !errors.As(err, &next) || next.Leader != b.follower.address {
		t.Fatalf("the stream ended with %v, want the new leader", err)
	}
}

func TestInvitationServesOneStream(t *testing.T) {
	b := newStandingBy(t)
	b.failOver(t)

	var next *agent.NotLeaderError
	_, err := valueOf(b.dial(t.Context(), b.leader.address)).Receive()
	if !errors.As(err, &next) || next.Leader != b.follower.address {
		t.Errorf("a stream to the old leader gives %v, want the new one", err)
	}
	_ = b.register(t, b.follower.address, "ctl-2").CloseResponse()
	b.register(t, b.follower.address, "ctl-2")
	same(t, "handshakes", b.handshakes.Load(), 3)
}

func TestInvitedStreamEndsWithItsContext(t *testing.T) {
	b := newStandingBy(t)
	b.failOver(t)
	ctx, cancel := context.WithCancel(t.Context())
	stream := valueOf(b.dial(ctx, b.follower.address))
	cancel()
	for late := time.Now().Add(time.Minute); stream.Send(new(wire.AgentMessage)) == nil; time.Sleep(time.Millisecond) {
		if time.Now().After(late) {
			t.Fatal("the connection is still open")
		}
	}
}

// heldConn sends its request, and nothing more until it is released. The echo of a keepalive would answer an invitation.
type heldConn struct {
	net.Conn
	hasRead  atomic.Bool
	released chan struct{}
}

func (c *heldConn) Read(p []byte) (int, error) {
	c.hasRead.Store(true)
	return c.Conn.Read(p)
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.hasRead.Load() {
		<-c.released
	}
	return c.Conn.Write(p)
}

func TestAgentThatIsRevokedBeforeItAnswersItsInvitationIsNotWelcomed(t *testing.T) {
	b := newStandingBy(t)
	b.follower.leads.Store(true)
	conn, request, err := rpc.DialHTTP1(t.Context(), b.follower.address, b.options, wireconnect.AgentServiceConnectProcedure)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set(agentconn.StandbyHeader, "true")
	held := &heldConn{Conn: conn, released: make(chan struct{})}
	stream := valueOf(agentconn.Upgrade(t.Context(), held, request))

	b.follower.must(core.RevokeCertificates{Revocations: []core.Revocation{{Serial: b.follower.store.View().AgentCertificate("n1").Serial}}})
	close(held.released)
	_ = stream.Send(&wire.AgentMessage{Kind: &wire.AgentMessage_Hello{Hello: &wire.AgentHello{Node: &wire.RegisterNode{Name: "n1"}}}})
	if message, err := stream.Receive(); err == nil {
		t.Errorf("it got %v", message)
	}
}

func TestFollowerInvitesNoAgent(t *testing.T) {
	b := newStandingBy(t)
	s := &standbyDialer{options: b.options, invitations: make(chan invitation, 1)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.connectAndOffer(ctx, b.follower.address, true)
	}()
	b.awaitStandbys(t, 2)
	time.Sleep(100 * time.Millisecond) // an invitation would be sent at once
	same(t, "connections that may bring an invitation", s.connected.Load(), 1)
	cancel()
	<-ended
	same(t, "invitations", len(s.invitations), 0)
	same(t, "connections at the end", s.connected.Load(), 0)
	b.awaitStandbys(t, 1)
}

func TestSuccessorWaitsOnlyWhileAnInvitationCanCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &standbyDialer{invitations: make(chan invitation), redialSoon: make(chan time.Duration)}
		waits := func(what string, want time.Duration, invited bool) {
			t.Helper()
			began := time.Now()
			same(t, what+": invited", s.awaitInvitation(t.Context(), time.Minute) != nil, invited)
			same(t, what+": waited", time.Since(began), want)
		}
		waits("without a connection", 0, false)
		s.connected.Store(1)
		waits("without an election", time.Minute, false)
		time.AfterFunc(time.Second, func() { s.invitations <- invitation{address: "ctl-2"} })
		waits("with an election", time.Second, true)
		waits("after an invitation", 0, true)
	})
}

func TestEachNamedFollowerHasOneKeeper(t *testing.T) {
	s := &standbyDialer{stop: map[string]context.CancelFunc{}}
	var stopped []string
	for _, address := range []string{"kept", "dropped"} {
		s.stop[address] = func() { stopped = append(stopped, address) }
	}
	s.setFollowers(cancelled(t.Context()), agentconn.Standbys{Addresses: []string{"kept", "new"}, Within: time.Hour})
	same(t, "keepers", slices.Sorted(maps.Keys(s.stop)), []string{"kept", "new"})
	s.setFollowers(t.Context(), agentconn.Standbys{})
	same(t, "stopped", stopped, []string{"dropped", "kept"})
}

type listedMembers struct {
	fakeMembers
	list []*wire.MemberStatus
}

func (m *listedMembers) Members() []*wire.MemberStatus { return m.list }

func TestAgentsStandByOnlyAtVotersThatAnswer(t *testing.T) {
	now, old := timestamppb.Now(), timestamppb.New(time.Now().Add(-MaxStaleness))
	now.Seconds += 3600 // however slow the machine is
	members := &listedMembers{list: []*wire.MemberStatus{
		{ApiAddress: "leader", Voter: true, Leader: true, Health: consensus.HealthOK, LastContact: now},
		{ApiAddress: "first", Voter: true, Health: consensus.HealthOK, LastContact: now},
		{ApiAddress: "non-voter", Health: consensus.HealthOK, LastContact: now},
		{ApiAddress: "silent", Voter: true, Health: consensus.HealthOK, LastContact: old},
		{ApiAddress: "second", Voter: true, Health: consensus.HealthOK, LastContact: now},
	}}
	credentials := newSite(t).credentials("ctl-1")
	for name, c := range map[string]struct {
		config Config
		want   string
	}{
		"with TLS":        {Config{Credentials: credentials, Members: members}, "first second"},
		"without TLS":     {Config{Members: members}, ""},
		"without members": {Config{Credentials: credentials}, ""},
	} {
		for _, elected := range []bool{false, true} {
			s := &Server{config: c.config}
			s.listFollowers(elected)
			same(t, name, s.listedFollowers(), c.want)
		}
	}
}

func TestUpgradedStreamsRunOnlyWhileTheServerServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var streams upgradedStreams
		slow := func(context.Context) { time.Sleep(time.Minute) }
		same(t, "started before", streams.start(slow), false)
		wait, began := streams.open(t.Context()), time.Now()
		same(t, "started meanwhile", streams.start(slow), true)
		wait()
		same(t, "waited", time.Since(began), time.Minute)
		same(t, "started after", streams.start(slow), false)
	})
}

func TestStandbyInvitationOutlastsTheOldLeadersTimeout(t *testing.T) {
	b := newStandingBy(t)
	b.follower.leads.Store(true)
	s := &standbyDialer{options: b.options, invitations: make(chan invitation)}
	go s.connectAndOffer(t.Context(), b.follower.address, true)
	s.connectAndOffer(t.Context(), b.follower.address, false) // an ordinary connection is given up after a second
	s.connectAndOffer(t.Context(), b.follower.address, false)
	select {
	case next := <-s.invitations:
		same(t, "the invitation", next.address, b.follower.address)
		_ = next.client.CloseResponse()
	case <-time.After(invitationLife):
		t.Error("the invitation was given up too")
	}
}
