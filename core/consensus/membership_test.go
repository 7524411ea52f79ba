package consensus

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/test/testenv"
)

// serverNamed returns what the node says of a server.
func serverNamed(n *node, name string) (Server, bool) {
	for _, s := range n.Status().Servers {
		if s.Name == name {
			return s, true
		}
	}
	return Server{}, false
}

func TestStatusShowsTheServersAsTheLeaderKnowsThem(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trioOf(t, func(c *Config) { c.Version, c.APIAddress = "v1", "api-of-"+c.Name })
		leader := leaderOf(t, nodes)
		for i := range 5 {
			leader.propose(fmt.Sprint(i))
		}
		eventually(t, "all servers to be ok and caught up", func() bool {
			s := leader.Status()
			for _, server := range s.Servers {
				if server.Health != HealthOK || server.Lag != 0 || server.MatchIndex != s.LastIndex || server.Version != "v1" {
					return false
				}
			}
			return len(s.Servers) == 3 && s.Servers[0].Leader && s.Servers[0].ID == leader.ServerID()
		})
		for _, s := range leader.Status().Servers {
			if s.APIAddress != "api-of-"+s.Name || time.Since(s.LastContact) > time.Second {
				t.Errorf("server %+v", s)
			}
		}
		follower := without(nodes, leader)[0]
		for _, s := range follower.Status().Servers {
			if s.Health != HealthUnknown {
				t.Errorf("a follower judges %+v", s)
			}
		}
		follower.close()
		eventually(t, "the silent server to be unreachable", func() bool {
			s, _ := serverNamed(leader, follower.cfg.Name)
			return s.Health == HealthUnreachable
		})
		leader.propose("more")
		eventually(t, "its lag to grow", func() bool {
			s, _ := serverNamed(leader, follower.cfg.Name)
			return s.Lag > 0
		})
		if err := follower.reopen(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestRemovalIsRefusedWhereTheQuorumWouldBeLost(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		rest := without(nodes, leader)
		dead, alive := rest[0], rest[1]
		dead.close() // and at once, before its silence can be noticed:
		err := leader.RemoveServer(t.Context(), alive.cfg.Name)
		if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), dead.cfg.Name+" is unreachable") {
			t.Fatalf("removing the only follower that answers: %v", err)
		}
		if err := leader.DemoteServer(t.Context(), alive.cfg.Name); core.KindOf(err) != core.Conflict {
			t.Errorf("demoting it: %v", err)
		}
		if err := leader.RemoveServer(t.Context(), dead.cfg.Name); err != nil {
			t.Fatalf("removing the dead one: %v", err)
		}
		leader.propose("two voters")
		if err := leader.RemoveServer(t.Context(), alive.cfg.Name); err != nil {
			t.Fatalf("removing the second: %v", err)
		}
		leader.propose("one voter")
		if err := leader.RemoveServer(t.Context(), leader.cfg.Name); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "last voter") {
			t.Errorf("removing the last voter: %v", err)
		}
		if err := leader.RemoveServer(t.Context(), "nobody"); core.KindOf(err) != core.NotFound || !strings.Contains(err.Error(), leader.cfg.Name) {
			t.Errorf("removing a server that there is not: %v", err)
		}
		dead.Member = nil
	})
}

func TestRemovedServerIsTold(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		gone := without(nodes, leader)[0]
		if err := leader.RemoveServer(t.Context(), gone.ServerID()); err != nil {
			t.Fatal(err)
		}
		select {
		case <-gone.Removed():
		case <-time.After(5 * time.Second):
			t.Fatal("the removed server does not know")
		}
		gone.awaitReady(ReadyRemoved)
		if d, dead := gone.Death(); dead {
			t.Errorf("removal is a death: %+v", d)
		}
		leader.propose("without it")
		gone.restart()
		gone.awaitReady(ReadyRemoved)
		<-gone.Removed()
		if _, err := leader.AddServer(t.Context(), gone.cfg.Advertise); err != nil {
			t.Fatalf("take it back with its old store: %v", err)
		}
		awaitVoters(t, nodes, 3)
		gone.awaitReady(ReadyOK)
	})
}

func TestServerThatWasCutOffWhileItWasRemovedLearnsSo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		gone := without(nodes, leader)[0]
		gone.close()
		if err := leader.RemoveServer(t.Context(), gone.cfg.Name); err != nil {
			t.Fatal(err)
		}
		leader.propose("without it")
		term := leader.Status().Term
		if err := gone.reopen(); err != nil {
			t.Fatal(err)
		}
		select {
		case <-gone.Removed():
		case <-time.After(10 * time.Second):
			t.Fatalf("the removed server does not know: %+v", gone.Status())
		}
		gone.awaitReady(ReadyRemoved)
		settled := time.After(10 * quick.Heartbeat)
		<-settled
		if now := leader.Status().Term; now != term {
			t.Errorf("the removed server made the others elect: term %d, was %d", now, term)
		}
	})
}

func TestLeaderThatRemovesItselfHandsOverFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := leader.RemoveServer(ctx, leader.cfg.Name); err != nil {
			t.Fatal(err)
		}
		rest := without(nodes, leader)
		leaderOf(t, rest).propose("without it")
		leader.awaitReady(ReadyRemoved)
		<-leader.Removed()
		if got := len(rest[0].Status().Servers); got != 2 {
			t.Errorf("%d servers are left, want 2", got)
		}
	})
}

func TestLeadershipGoesToTheServerThatIsNamed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		for _, target := range append(without(nodes, leader), leader) {
			eventually(t, "leadership to be handed over", func() bool { return leader.TransferLeadership(t.Context(), target.cfg.Name) == nil })
			eventually(t, target.cfg.Name+" to lead", func() bool { l, _ := target.Leadership(); return l.Leading })
			leader = target // the previous one may not have noticed yet that it no longer leads
		}
		if err := leader.TransferLeadership(t.Context(), leader.cfg.Name); core.KindOf(err) != core.Conflict {
			t.Errorf("to itself: %v", err)
		}
		if err := leader.TransferLeadership(t.Context(), "nobody"); core.KindOf(err) != core.NotFound {
			t.Errorf("to nobody: %v", err)
		}
	})
}

func TestPromotionOfAServerThatLagsIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		leader := open(t, config(t, "a"))
		leader.awaitReady(ReadyOK)
		cfg := config(t, "b")
		cfg.JoinOnly = true
		late := open(t, cfg)
		if err := leader.membership.AddNonvoter(t.Context(), late.client.Reply()); err != nil { // and not invited
			t.Fatal(err)
		}
		id := late.ServerID()
		late.close()
		late.Member = nil
		err := leader.PromoteServer(t.Context(), "b")
		if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "is unreachable") {
			t.Errorf("promoted a server that is silent: %v", err)
		}
		for i := range raftstate.MaxLag + 10 {
			leader.propose(fmt.Sprint(i))
		}
		leader.contacts.Answered(id, time.Now(), leader.Status().Term, 3)
		err = leader.PromoteServer(t.Context(), "b")
		if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "log entries behind") {
			t.Errorf("promoted a server that lags: %v", err)
		}
	})
}

// TestServerThatWasDeadWhenItWasRemovedIsToldAtTheFirstConnection: raft's leader goes on
// with its heartbeats to who was removed until a pause between two attempts to send
// entries is over, and the longer a server was dead, the longer are the pauses.
func TestServerThatWasDeadWhenItWasRemovedIsToldAtTheFirstConnection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		gone := without(nodes, leader)[0]
		gone.close()
		leader.propose("missed")
		pauses := time.After(5500 * time.Millisecond) // the next one ends after 10 s, and has begun after 5
		<-pauses
		if err := leader.RemoveServer(t.Context(), gone.cfg.Name); err != nil {
			t.Fatal(err)
		}
		gone.cfg.Timing.Poll = time.Hour // it does not ask by itself
		if err := gone.reopen(); err != nil {
			t.Fatal(err)
		}
		select {
		case <-gone.Removed():
		case <-time.After(3500 * time.Millisecond):
			t.Errorf("the removed server does not know: it says %s, and has the leader %q", gone.Status().Ready, gone.Status().Leadership.LeaderName)
		}
	})
}
