package api

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

func TestStaleReplicaEndsOnlyStreamsThatDependOnItsState(t *testing.T) {
	const events, connecting = wireconnect.ClusterServiceEventsProcedure, wireconnect.AgentServiceConnectProcedure
	f := newFixture(t)
	f.withCA()
	f.respecify(func(s *core.ClusterSpec) { s.Rights.Operators = []string{"bob"} })
	expired := f.certified(pki.Agent, "n1")
	expired.checked.Load().until = time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		ctx            context.Context
		call           string
		current, stale core.Code
	}{
		"root on the socket":   {onSocket(0).context(), events, "", ""},
		"a user on the socket": {onSocket(ownerUID).context(), events, "", ""},
		"an operator there":    {onSocket(otherUID).context(), events, "", "controller_stale"},
		"a user's certificate": {anonymous.on(f.certified(pki.User, "alice")), events, "", "controller_stale"},
		"an agent":             {identity{agent: "n1"}.on(f.certified(pki.Agent, "n1")), connecting, "", ""},
		"an expired agent":     {identity{agent: "n1"}.on(expired), connecting, "", ""},
		"a role that was lost": {
			identity{agent: "n1", Role: core.RoleUser}.on(f.certified(pki.Agent, "n1")), connecting, "role_changed", "role_changed",
		},
		"a call beyond the role": {onSocket(ownerUID).context(), connecting, "role_required", "role_required"},
	} {
		for age, want := range map[time.Duration]core.Code{0: c.current, time.Hour: c.stale} {
			f.config.SyncedAt = func() time.Time { return time.Now().Add(-age) }
			coded(t, fmt.Sprint(name, " after ", age), f.server.reauthorize(c.ctx, c.call, nil), want)
		}
	}
	f.config.SyncedAt = func() time.Time { return time.Now().Add(-time.Hour) }
	conn, header := f.claim("n1", "alice", ownerUID)
	coded(t, "a denial stays one", f.server.reauthorize(anonymous.on(conn), events, header), "node_not_for_login")
}

func TestAnswersAreReportedWithTheirStatusAndDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var got []string
		f.config.Answered = func(_, code string, took time.Duration) { got = append(got, fmt.Sprint(code, " ", took)) }
		(&interceptor{f.server}).recordOutcome("call", time.Now().Add(-time.Second), new(error))
		(&interceptor{f.server}).recordOutcome("stream", time.Time{}, new(rpc.ToStatus(errInjected)))
		sameList(t, "reports", got, "ok 1s", "unavailable 0s")
	})
}
