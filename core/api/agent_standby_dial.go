package api

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/agent"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// invitationLife is how long an agent keeps a new leader's invitation while the old leader has not timed out.
const invitationLife = 35 * time.Second

// redialSpread keeps agents that lose their streams together from dialing at one moment.
const redialSpread = 250 * time.Millisecond

// StandbyDialer is AgentDialer for a single agent. Until ctx is done, it also keeps a standby connection to each follower
// that the leader names. After a failover the lost stream's error names the new leader, and the stream to that one needs
// no TLS handshake.
func StandbyDialer(ctx context.Context, options ...apiclient.Option) agent.Dialer {
	return newStandbyDialer(ctx, options...).open
}

func newStandbyDialer(ctx context.Context, options ...apiclient.Option) *standbyDialer {
	s := &standbyDialer{
		dial:        AgentDialer(options...),
		invitations: make(chan invitation),
		redialSoon:  make(chan time.Duration),
		stop:        map[string]context.CancelFunc{},
	}
	for _, option := range options {
		option(&s.options)
	}
	s.onFollowers = func(wanted agentconn.Standbys) { s.setFollowers(ctx, wanted) }
	s.redial = func(address string) { s.connectAndOffer(ctx, address, false) }
	return s
}

// standbyDialer opens an agent's streams, and keeps its standby connections.
//
// Each follower that the leader names has a maintain goroutine, which owns one connection to it. That goroutine blocks
// in agentconn.Upgrade until the follower is elected and sends its first frame, the invitation. It then offers the
// connection on invitations, which has no buffer. If the offer is not taken within invitationLife, it closes the
// connection and dials again. So a connection never has two owners, and none is left in a channel.
//
// The agent runs one session at a time. When a session's Receive fails, its goroutine takes an offer in awaitInvitation,
// stores it in accepted, and returns an error that names the new leader. The agent then calls open with that address.
// open takes the connection out of accepted and binds it to the new session's context, which closes it from then on.
// Until that moment the context of the maintain goroutine closes it. open also takes an offer that came after the
// session had stopped waiting.
//
// Two things shorten the wait. A waiting session wakes, through redialSoon, the maintain goroutines that have no
// connection. And if only its own connection may have broken, it dials the old leader again. That connection has no
// maintain goroutine: a timer's goroutine owns it under the dialer's context, and offers it for one second. With
// connected at zero, the agent does not wait for an offer, and dials as an agent without standby connections does.
type standbyDialer struct {
	dial        agent.Dialer
	options     rpc.Options
	onFollowers func(agentconn.Standbys) // receives the leader's list
	redial      func(address string)     // offers a new connection to the current leader
	invitations chan invitation
	redialSoon  chan time.Duration         // to maintain, between its attempts: the delay of the next one
	accepted    atomic.Pointer[invitation] // for the next stream
	connected   atomic.Int32               // connections that may bring an invitation

	mu   sync.Mutex
	stop map[string]context.CancelFunc // guarded by mu; by address
}

// invitation is an unused connection to a controller that leads.
type invitation struct {
	address string
	client  *agentconn.Client
}

// open returns a stream to the address. If an invitation waits, it uses that connection, or redirects the agent to it.
func (s *standbyDialer) open(ctx context.Context, address string) (stream agent.Stream, err error) {
	switch next := s.awaitInvitation(ctx, 0); {
	case next == nil:
		stream, err = s.dial(ctx, address)
	case next.address != address:
		return failedStream{&agent.NotLeaderError{Leader: next.address}}, nil
	default:
		s.accepted.Store(nil)
		next.client.Bind(ctx)
		stream = upgradedStream{Client: next.client}
	}
	if upgraded, ok := stream.(upgradedStream); ok {
		upgraded.OnStandbys = s.onFollowers
		upgraded.awaitInvitation = func(deposed bool) *invitation {
			_ = upgraded.CloseResponse() // before the next connection to this controller opens

			timedOut := upgraded.ElectionWait() == 0
			mayStillLead := !deposed && !timedOut // perhaps only this connection broke
			if mayStillLead && s.connected.Load() > 0 {
				defer time.AfterFunc(rand.N(redialSpread), func() { s.redial(address) }).Stop()
			}
			return s.awaitInvitation(ctx, upgraded.ElectionWait())
		}
		return upgraded, nil
	}
	return stream, err
}

// awaitInvitation returns the invitation that the agent is to follow, or nil if none comes in time.
func (s *standbyDialer) awaitInvitation(ctx context.Context, wait time.Duration) *invitation {
	if s.accepted.Load() == nil && s.connected.Load() > 0 {
		for more := wait > 0; more; { // the next leader may be a follower without a standby connection
			more = chans.Offer(s.redialSoon, rand.N(wait)/2)
		}
		select {
		case next := <-s.invitations:
			s.accepted.Store(&next)
		case <-time.After(max(wait, time.Millisecond)):
		case <-ctx.Done():
		}
	}
	return s.accepted.Load()
}

// setFollowers starts and stops maintain goroutines, so that there is one for each address.
func (s *standbyDialer) setFollowers(ctx context.Context, wanted agentconn.Standbys) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for address, stop := range s.stop {
		if !slices.Contains(wanted.Addresses, address) {
			stop()
			delete(s.stop, address)
		}
	}
	for _, address := range wanted.Addresses {
		if s.stop[address] == nil {
			kept, stop := context.WithCancel(ctx)
			s.stop[address] = stop
			go s.maintain(kept, address, max(time.Second, wanted.Within))
		}
	}
}

// maintain holds a standby connection until ctx is done. It reports no error, since the agent works without one.
func (s *standbyDialer) maintain(ctx context.Context, address string, within time.Duration) {
	backoff := retry.New(within, max(within, 5*time.Minute), retry.FullJitter)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(backoff.Next()):
		case delay := <-s.redialSoon:
			retry.Sleep(ctx, delay)
		}
		began := time.Now()
		s.connectAndOffer(ctx, address, true)
		if time.Since(began) > time.Minute {
			backoff.Reset()
		}
	}
}

// connectAndOffer connects to a controller, and offers the connection to awaitInvitation if that controller leads. With standby it
// waits until the controller does.
func (s *standbyDialer) connectAndOffer(ctx context.Context, address string, standby bool) {
	conn, request, err := rpc.DialHTTP1(ctx, address, s.options, wireconnect.AgentServiceConnectProcedure)
	if err != nil {
		return
	}
	life := time.Second // its agent is waiting already
	if standby {
		request.Header.Set(agentconn.StandbyHeader, "true")
		life = invitationLife
	}
	s.connected.Add(1)
	defer s.connected.Add(-1)
	if client, err := agentconn.Upgrade(ctx, conn, request); err == nil {
		offer, cancel := context.WithTimeout(ctx, life)
		defer cancel()
		if !chans.Send(offer, s.invitations, invitation{address, client}) {
			_ = client.CloseResponse()
		}
	}
}
