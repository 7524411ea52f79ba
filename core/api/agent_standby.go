package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/api/internal/agentconn"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// standbyCheck is how often a standby connection is authorized again while no revocation or election calls for it.
const standbyCheck = time.Minute

// standBy holds an agent's connection until this controller leads and the agent answers.
func (s *Server) standBy(ctx context.Context, stream *agentconn.Server, header http.Header) error {
	allowed := func() error {
		_, err := s.judge(ctx, wireconnect.AgentServiceConnectProcedure, header)
		return err
	}
	check := func() {
		if err := allowed(); err != nil && !errors.As(err, new(staleError)) {
			stream.Abort()
		} else if s.config.Leader().Self {
			stream.Start()
		}
	}
	defer context.AfterFunc(ctx, stream.Abort)()
	defer s.revocations.repeat(standbyCheck, check)()
	check()
	if err := stream.AwaitAgent(); err != nil {
		return err
	}
	return allowed()
}

// listFollowers updates the controllers to which agents keep standby connections: the voters that have caught up, and
// answered lately. Without TLS a new connection costs too little for that.
func (s *Server) listFollowers() {
	var addresses []string
	if s.config.Credentials != nil && s.config.Members != nil {
		for _, m := range s.config.Members.Members() {
			caughtUp := m.GetHealth() == consensus.HealthOK || slices.Contains(strings.Fields(s.listedFollowers()), m.GetApiAddress())
			if caughtUp && m.GetVoter() && !m.GetLeader() && time.Since(m.GetLastContact().AsTime()) < MaxStaleness {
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
