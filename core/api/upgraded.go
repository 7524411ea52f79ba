package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// upgradedStreams tracks the goroutines of hijacked connections, which the HTTP server no longer ends or waits for.
type upgradedStreams struct {
	mu      sync.Mutex
	spawn   func(func(context.Context)) // guarded by mu; nil unless the server is serving
	running sync.WaitGroup
}

// open lets streams run until ctx is done. The function that it returns refuses new ones and waits for the rest.
func (u *upgradedStreams) open(ctx context.Context) (wait func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.spawn = func(stream func(context.Context)) { u.running.Go(func() { stream(ctx) }) }
	return func() {
		u.mu.Lock()
		u.spawn = nil
		u.mu.Unlock()
		u.running.Wait()
	}
}

// start runs a stream in its own goroutine, or returns false if the server has stopped.
func (u *upgradedStreams) start(stream func(context.Context)) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.spawn != nil {
		u.spawn(stream)
	}
	return u.spawn != nil
}

// standbyCheck is how often a standby connection is checked while no revocation or election calls for it.
const standbyCheck = time.Minute

// holdStandby holds an agent's standby connection until this controller leads and the agent answers.
//
// The caller's goroutine owns the stream, and blocks in AwaitAgent. Timers' goroutines only call its Start, which
// invites the agent after an election, and its Abort, which wakes the caller after a revocation. The agent's first
// bytes may come long after the last check, so its access is checked once more.
func (s *Server) holdStandby(ctx context.Context, stream *agentconn.Server, header http.Header) error {
	allowed := func() error {
		_, err := s.checkAccess(ctx, wireconnect.AgentServiceConnectProcedure, header)
		return err
	}
	check := func() {
		if err := allowed(); err != nil && !errors.As(err, new(staleError)) {
			stream.Abort()
		}
	}
	invite := func() {
		if s.config.Leader().Self {
			stream.Start()
		}
	}
	defer context.AfterFunc(ctx, stream.Abort)()
	defer s.revocations.repeat(standbyCheck, check)()
	defer s.elections.repeat(standbyCheck, invite)()
	check()
	invite()
	if err := stream.AwaitAgent(); err != nil {
		return err
	}
	return allowed()
}

// listFollowers updates the controllers to which agents keep standby connections: the voters that have caught up, and
// answered lately. Without TLS a new connection costs too little for that. A leader that was just elected cannot tell
// yet which have caught up, and must not make all agents close the connections that they have.
func (s *Server) listFollowers(elected bool) {
	var addresses []string
	if s.config.Credentials != nil && s.config.Members != nil {
		for _, m := range s.config.Members.Members() {
			caughtUp := m.GetHealth() == consensus.HealthOK || slices.Contains(strings.Fields(s.listedFollowers()), m.GetApiAddress())
			canSucceed := m.GetVoter() && !m.GetLeader()
			answers := time.Since(m.GetLastContact().AsTime()) < MaxStaleness
			if (caughtUp || elected) && canSucceed && answers {
				addresses = append(addresses, m.GetApiAddress())
			}
		}
	}
	s.followers.Store(strings.Join(addresses, " "))
}

func (s *Server) listedFollowers() string {
	addresses, _ := s.followers.Load().(string)
	return addresses
}
