package consensus

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestMembershipKeepsADemotedServerWithoutAVote(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		name := without(nodes, leader)[0].cfg.Name
		if err := leader.DemoteServer(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		s, _ := serverNamed(leader, name)
		if s.Voter || !s.Standby || strings.Contains(s.Address, ";") {
			t.Fatalf("demoted to %+v", s)
		}
		if err := leader.DemoteServer(t.Context(), s.Address); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), name) {
			t.Errorf("demoted twice, by its address now: %v", err)
		}
		if err := leader.TransferLeadership(t.Context(), name); core.KindOf(err) != core.Conflict {
			t.Errorf("leadership to a non-voter: %v", err)
		}
		leader.close() // a new leader knows of it too
		rest := without(nodes, leader)
		if err := leader.reopen(); err != nil {
			t.Fatal(err)
		}
		next := leaderOf(t, append(rest, leader))
		settled := time.After(3 * next.cfg.StabilizationTime)
		<-settled
		if s, _ := serverNamed(next, name); s.Voter {
			t.Fatal("a demoted server was promoted by itself")
		}
		eventually(t, "the server to be promoted", func() bool { return next.PromoteServer(t.Context(), name) == nil })
		if s, _ := serverNamed(next, name); !s.Voter || s.Standby {
			t.Errorf("promoted to %+v", s)
		}
		if err := next.PromoteServer(t.Context(), name); core.KindOf(err) != core.Conflict {
			t.Errorf("promoted twice: %v", err)
		}
	})
}
