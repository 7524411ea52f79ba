package consensus

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/bootstrap"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

// awaitVoters waits until every node knows of so many voters, itself among them.
func awaitVoters(t testing.TB, nodes []*node, voters int) {
	t.Helper()
	for _, n := range nodes {
		eventually(t, n.cfg.Name+" to be one of the voters", func() bool {
			count, self := 0, false
			for _, s := range n.Status().Servers {
				if s.Voter {
					count++
					self = self || s.ID == n.ServerID()
				}
			}
			return count == voters && self
		})
	}
}

// newcomer returns the configuration of a server that looks for a cluster at the node.
func newcomer(t testing.TB, name string, seed *node) Config {
	t.Helper()
	cfg := config(t, name)
	cfg.Peers, cfg.JoinOnly = []string{seed.cfg.Advertise}, true
	return cfg
}

func TestServerOutsideTheListJoinsAsNonvoterAndIsPromotedWhenStable(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		leader.propose("before")
		cfg := newcomer(t, "d", without(nodes, leader)[0])
		late := open(t, cfg)
		eventually(t, "the server to be a non-voter first", func() bool {
			for _, s := range leader.Status().Servers {
				if s.Name == "d" {
					return !s.Voter
				}
			}
			return false
		})
		awaitVoters(t, append(nodes, late), 4)
		late.awaitReady(ReadyOK)
		eventually(t, "the new server to hold what was there", func() bool { return slices.Contains(late.journal.commands(), "before") })
		leader.propose("after")
		late.restart()
		late.awaitReady(ReadyOK)
		if late.ClusterID() != leader.ClusterID() {
			t.Errorf("belongs to %s", late.ClusterID())
		}
	})
}

func TestServerThatOnlyJoinsNeverFormsACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "lonely")
		cfg.JoinOnly = true
		n := open(t, cfg)
		eventually(t, "the server to say that it only joins", func() bool {
			return strings.Contains(n.Status().WaitsFor, "raft.join_only is set")
		})
		if word, _ := n.Ready(); word != ReadyJoining || n.ClusterID() != "" {
			t.Errorf("%s, cluster %q", word, n.ClusterID())
		}
	})
}

func TestAddServerInvitesTheReplicaThatWaitsAtAnAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		leader := open(t, config(t, "a"))
		leader.awaitReady(ReadyOK)
		cfg := config(t, "b")
		cfg.JoinOnly = true
		waiting := open(t, cfg)
		s, err := leader.AddServer(t.Context(), waiting.cfg.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		if s.ID != waiting.ServerID() || s.Voter || s.Address != waiting.cfg.Advertise {
			t.Errorf("added %+v", s)
		}
		awaitVoters(t, []*node{leader, waiting}, 2)
		if _, err := leader.AddServer(t.Context(), waiting.cfg.Advertise); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "already a member") {
			t.Errorf("added twice: %v", err)
		}
		if _, err := leader.AddServer(t.Context(), "127.0.0.1:1"); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "raft.listen") {
			t.Errorf("added an address where nobody is: %v", err)
		}
		if _, err := waiting.AddServer(t.Context(), "127.0.0.1:1"); core.KindOf(err) != core.NotLeader {
			t.Errorf("added by a follower: %v", err)
		}
		stranger := open(t, config(t, "stranger"))
		stranger.awaitReady(ReadyOK)
		_, err = leader.AddServer(t.Context(), stranger.cfg.Advertise)
		if err == nil || !strings.Contains(err.Error(), stranger.ClusterID()) || !strings.Contains(err.Error(), leader.ClusterID()) {
			t.Errorf("added a server of another cluster: %v", err)
		}
	})
}

func TestWipedServerComesBackAsANewOne(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		leader.propose("kept")
		wiped := without(nodes, leader)[0]
		old := wiped.ServerID()
		wiped.close()
		wiped.cfg.DataDir = t.TempDir()
		if err := wiped.reopen(); err != nil {
			t.Fatal(err)
		}
		if wiped.ServerID() == old {
			t.Fatal("a new store got the old ID")
		}
		awaitVoters(t, nodes, 3)
		wiped.awaitReady(ReadyOK)
		eventually(t, "the wiped server to hold everything", func() bool { return slices.Contains(wiped.journal.commands(), "kept") })
		for _, s := range leader.Status().Servers {
			if s.ID == old {
				t.Errorf("the old %s is still a member", old)
			}
		}
	})
}

func TestTwoWipedServersOfThreeAreRefusedForGood(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		survivor := leaderOf(t, nodes)
		survivor.propose("kept")
		cluster := survivor.ClusterID()
		wiped := without(nodes, survivor)
		for _, n := range wiped {
			n.close()
		}
		for _, n := range wiped {
			n.cfg.DataDir = t.TempDir()
			if err := n.reopen(); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range wiped {
			eventually(t, n.cfg.Name+" to say that the cluster has no quorum", func() bool {
				return strings.Contains(n.Status().WaitsFor, "no leader") && strings.Contains(n.Status().WaitsFor, cluster)
			})
		}
		settle := time.After(5 * quick.Heartbeat)
		<-settle
		for _, n := range wiped {
			if n.ClusterID() != "" || n.server.Raft.Load() != nil {
				t.Errorf("%s took part in cluster %q", n.cfg.Name, n.ClusterID())
			}
		}
		if got := survivor.journal.commands(); !slices.Equal(got, []string{"kept"}) {
			t.Errorf("the survivor holds %v", got)
		}
	})
}

func TestSecondLivingServerOfANameIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		twin := open(t, newcomer(t, without(nodes, leader)[0].cfg.Name, leader))
		eventually(t, "the refusal to name both", func() bool {
			waits := twin.Status().WaitsFor
			return strings.Contains(waits, "duplicate controller name") && strings.Contains(waits, twin.ServerID()) &&
				strings.Contains(waits, without(nodes, leader)[0].ServerID())
		})
		if got := len(leader.Status().Servers); got != 3 {
			t.Errorf("%d servers, want 3", got)
		}
	})
}

func TestInterruptedJoinConverges(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, step := range []struct {
		name string
		ruin func(t *testing.T, leader, late *node)
	}{
		{"the joiner asked and died", func(t *testing.T, leader, late *node) {
			if err := leader.membership.HandleJoin(late.client.Hello(leader.cfg.Advertise)); err != nil {
				t.Fatal(err)
			}
		}},
		{"the leader added it and died before the invitation", func(t *testing.T, leader, late *node) {
			if err := leader.membership.AddNonvoter(t.Context(), late.client.Reply()); err != nil {
				t.Fatal(err)
			}
			leader.restart()
		}},
		{"the joiner was added and its invitation got lost with it", func(t *testing.T, leader, late *node) {
			if err := leader.membership.AddNonvoter(t.Context(), late.client.Reply()); err != nil {
				t.Fatal(err)
			}
			late.restart()
		}},
		{"the joiner wrote the cluster down and died before raft ran", func(t *testing.T, leader, late *node) {
			if err := leader.membership.AddNonvoter(t.Context(), late.client.Reply()); err != nil {
				t.Fatal(err)
			}
			h := leader.client.Hello(late.cfg.Advertise)
			h.TargetID = late.ServerID()
			withoutRaft := late.bootstrap.Config
			withoutRaft.StartRaft = func() error { return nil }
			if err := bootstrap.New(withoutRaft).HandleInvitation(h); err != nil {
				t.Fatal(err)
			}
			late.restart()
		}},
		{"the joiner was wiped between its steps", func(t *testing.T, leader, late *node) {
			if err := leader.membership.AddNonvoter(t.Context(), late.client.Reply()); err != nil {
				t.Fatal(err)
			}
			late.close()
			late.cfg.DataDir = t.TempDir()
			if err := late.reopen(); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(step.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := open(t, config(t, "a"))
				leader.awaitReady(ReadyOK)
				leader.propose("kept")
				cfg := config(t, "b")
				cfg.JoinOnly = true // and does not know where: nothing but the test moves it
				late := open(t, cfg)
				step.ruin(t, leader, late)
				late.close()
				late.cfg.Peers = []string{leader.cfg.Advertise}
				if err := late.reopen(); err != nil {
					t.Fatal(err)
				}
				awaitVoters(t, []*node{leader, late}, 2)
				late.awaitReady(ReadyOK)
				eventually(t, "the joiner to hold everything", func() bool { return slices.Equal(late.journal.commands(), []string{"kept"}) })
				if n := len(leader.Status().Servers); n != 2 {
					t.Errorf("%d servers, want 2: %+v", n, leader.Status().Servers)
				}
			})
		})
	}
}

func TestServerWithoutAClusterTakesNoInvitationMeantForAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "b")
		cfg.JoinOnly = true
		n := open(t, cfg)
		good := transport.Hello{
			Cluster: "c1", ClusterName: "test", SenderID: "a#1", TargetID: n.ServerID(),
			Members: &transport.Members{Index: 7, Servers: []string{"a#1", n.ServerID()}},
		}
		for what, change := range map[string]func(h *transport.Hello){
			"an old incarnation":         func(h *transport.Hello) { h.TargetID = "b#before" },
			"another cluster name":       func(h *transport.Hello) { h.ClusterName = "prod" },
			"a cluster without it":       func(h *transport.Hello) { h.Members = &transport.Members{Index: 7, Servers: []string{"a#1"}} },
			"nobody in particular":       func(h *transport.Hello) { h.Members = nil },
			"a cluster that has no name": func(h *transport.Hello) { h.Cluster = "" },
		} {
			h := good
			change(&h)
			if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeInvite, h); err == nil {
				t.Errorf("took an invitation for %s", what)
			}
		}
		if n.ClusterID() != "" {
			t.Fatal("joined")
		}
		if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeInvite, good); err != nil {
			t.Fatal(err)
		}
		if n.ClusterID() != "c1" || n.server.Identity.Get().InvitedAt != 7 {
			t.Errorf("identity %+v", n.server.Identity.Get())
		}
		other := good
		other.Cluster = "c2"
		if _, err := n.stream.Call(n.cfg.Advertise, transport.PurposeInvite, other); err == nil || !strings.Contains(err.Error(), "c1") || !strings.Contains(err.Error(), "c2") {
			t.Errorf("invited into a second cluster: %v", err)
		}
	})
}
