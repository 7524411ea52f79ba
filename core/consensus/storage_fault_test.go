package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/reach"
)

// report makes every member know a node's report, as WatchReachability would.
func report(nodes []*virtualNode, of *virtualNode, r reach.Report) {
	for _, n := range nodes {
		servers := raftstate.Configuration{Servers: []raft.Server{{ID: raft.ServerID(of.ServerID())}}} // no address, so no probes
		n.paths.Tick(n.server.Ctx, nil, servers, ReachabilityConfig{Agents: new(reach.Agents)})
		if n == of {
			n.paths.Update(func(*reach.Report) { n.paths.Faults = func() reach.Report { return r } }) // under its lock
		} else {
			n.paths.Answer(transport.Hello{SenderID: of.ServerID(), Padding: "x", Reach: &r}, &transport.Reply{})
		}
	}
}

func TestVoterWithAFaultIsNotPreferred(t *testing.T) {
	faults := []reach.Report{
		{LowSpace: true}, {NoHistory: true}, {Condition: reach.Condition{Stuck: true}}, {Condition: reach.Condition{NoNames: true}},
	}
	for name, lose := range map[string]func(*testing.T, []*virtualNode){
		"silence": func(_ *testing.T, nodes []*virtualNode) { isolate(nodes, 0) },
		"crash": func(_ *testing.T, nodes []*virtualNode) {
			isolate(nodes, 0)
			nodes[0].gone.Store(true)
		},
		"transfer": func(t *testing.T, nodes []*virtualNode) {
			if err := nodes[0].TransferLeadership(t.Context(), ""); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for round := range 8 {
				withTrio(t, func(t *testing.T, nodes []*virtualNode) {
					faulty, healthy := nodes[1+round%2], nodes[2-round%2]
					report(nodes, faulty, faults[round/2])
					proposeVirtual(t, nodes[0], "on both followers")
					time.Sleep(450 * time.Millisecond) // between the leader's periodic entries
					lose(t, nodes)
					time.Sleep(4 * time.Second)
					if leadership, _ := healthy.Leadership(); !leadership.Leading {
						t.Errorf("round %d: the leader is %q, want %s", round, leadership.LeaderID, healthy.ServerID())
					}
				})
			}
		})
	}
}

func TestLeaderWithoutNamesHandsOverOnlyToAVoterThatWatchesItsOwn(t *testing.T) {
	for _, watches := range []bool{false, true} {
		withTrio(t, func(t *testing.T, nodes []*virtualNode) {
			proposeVirtual(t, nodes[0], "on both followers")
			time.Sleep(time.Second)
			nodes[0].elections.Faults = func() reach.Report { return reach.Report{Condition: reach.Condition{NoNames: true}} }
			report(nodes, nodes[1], reach.Report{Condition: reach.Condition{WatchesNames: watches}})
			if can := nodes[0].CanMakeRoom(); can != watches {
				t.Errorf("the follower watches: %t, but it can hand over: %t", watches, can)
			}
		})
	}
}

func TestTransferPrefersAVoterThatHasItsPlugins(t *testing.T) {
	for loading := 1; loading <= 2; loading++ {
		withTrio(t, func(t *testing.T, nodes []*virtualNode) {
			report(nodes, nodes[loading], reach.Report{Condition: reach.Condition{Loading: true}})
			proposeVirtual(t, nodes[0], "on both followers")
			if err := nodes[0].TransferLeadership(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if leadership, _ := nodes[3-loading].Leadership(); !leadership.Leading {
				t.Errorf("the leader is %q, while %s loads", leadership.LeaderID, nodes[loading].ServerID())
			}
		})
	}
}

func TestVoterWithAStorageFaultLeadsIfNoOtherCan(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		report(nodes, nodes[1], reach.Report{LowSpace: true})
		isolate(nodes, 2)
		proposeVirtual(t, nodes[0], "not on the healthy follower")
		connect(nodes, 2)
		isolate(nodes, 0)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if leadership, _ := nodes[1].Leadership(); !leadership.Leading {
			t.Errorf("the leader is %q", leadership.LeaderID)
		}
	})
}

func TestLeaderShowsAFollowersStorageFault(t *testing.T) {
	withTrio(t, func(t *testing.T, nodes []*virtualNode) {
		for want, r := range map[string]reach.Report{HealthLowDisk: {LowSpace: true}, HealthNoHistory: {NoHistory: true}} {
			report(nodes, nodes[1], r)
			for _, s := range nodes[0].Status().Servers {
				if (s.Health == want) != (s.ID == nodes[1].ServerID()) {
					t.Errorf("%s is %s when %s reports %+v", s.ID, s.Health, nodes[1].ServerID(), r)
				}
			}
		}
	})
}
