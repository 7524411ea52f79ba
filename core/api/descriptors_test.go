package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/lobby"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestLobbyGivesAGraceOnlyWhenDescriptorsAreScarce(t *testing.T) {
	s := newFixture(t).server
	for limit, want := range map[int]time.Duration{1024: time.Second, fdlimit.Recommended: lobby.New(pipeListener{}, 1).Grace} {
		s.descriptors = fdlimit.For(limit)
		same(t, fmt.Sprint(limit), s.limitUnauthenticated(pipeListener{}).(*lobby.Listener).Grace, want)
	}
}

func TestClientsLeaveDescriptorsToAgentsAndControllers(t *testing.T) {
	const list, connecting = wireconnect.JobServiceListProcedure, wireconnect.AgentServiceConnectProcedure
	const client, node, exempt = 7, 8, 9 // connections that are accepted, of nine
	unnamed := func(role core.Role) identity { return callerNamed(anonymous.User, role) }
	for name, c := range map[string]struct {
		call   string
		caller identity
		want   int
	}{
		"a user":                    {list, asAlice, client},
		"an admin":                  {list, asAdmin, client},
		"an agent":                  {list, with(anonymous, func(id *identity) { id.agent = "n1" }), node},
		"a node's user":             {list, identity{User: "alice", Node: "n1"}, node},
		"an agent without TLS":      {connecting, asAdmin, node},
		"an operator as an agent":   {connecting, asOperator, client},
		"a controller's probe":      {echoPath, identity{controller: true}, exempt},
		"its other calls":           {list, identity{controller: true}, client},
		"a user's probe":            {echoPath, asAlice, client},
		"an unauthenticated client": {list, unnamed(core.RoleViewer), exempt},
		"an unnamed operator":       {list, unnamed(core.RoleOperator), client},
	} {
		s, accepted := newFixture(t).server, 0
		s.descriptors.Connections = 8
		for range 9 {
			if _, err := s.takeDescriptor(c.call, c.caller, &connection{}); err == nil {
				accepted++
			}
		}
		same(t, name, accepted, c.want)
	}
}

func TestDescriptorIsTakenOnceForAConnectionThatStays(t *testing.T) {
	const list = wireconnect.JobServiceListProcedure
	s, guest := newFixture(t).server, guests(t)
	s.descriptors.Connections = 1
	call := func(procedure string, caller identity, conn *connection) error {
		request, err := s.limitCall(procedure, caller, conn)
		request.End()
		return err
	}
	s.userLimits.Requests = 0
	ofKind(t, "a user beyond their limits", call(list, asAlice, guest()), core.Exhausted)
	first, second := guest(), guest()
	coded(t, "the first connection", call(list, asAdmin, first), "")
	coded(t, "its next request", call(list, asAdmin, first), "")
	coded(t, "the second connection", call(list, asAdmin, second), "descriptors_exhausted")
	coded(t, "its status request", call(wireconnect.ClusterServiceStatusProcedure, asAdmin, second), "")
	coded(t, "a connection outside the lobby", call(list, asAdmin, &connection{}), "")
	first.preAuth.Close()
	coded(t, "the second after the first has closed", call(wireconnect.ClusterServiceStatusProcedure, asAdmin, second), "")
	same(t, "it stays", second.authenticated.Load(), true)
}
