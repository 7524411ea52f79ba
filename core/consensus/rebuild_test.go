package consensus

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// rebuild forms a cluster that replaces a lost one. Its first member has the name and the address of a lost one.
func rebuild(t *testing.T, lost *node, lostID string, voters int) []*node {
	cfg := config(t, lost.cfg.Name)
	cfg.Advertise = lost.cfg.Advertise
	members := []*node{open(t, cfg)}
	members[0].awaitReady(ReadyOK)
	members[0].RecordPredecessors([]string{lostID, members[0].ClusterID()})
	members[0].propose("new")
	for _, name := range []string{"d", "e"}[:voters-1] {
		joining := config(t, name)
		joining.Peers = []string{cfg.Advertise}
		members = append(members, open(t, joining))
	}
	for _, n := range members {
		eventually(t, "all voters", func() bool { return len(n.committed.Get().Voters()) == voters })
		if got := n.RecoveredFrom(); !slices.Equal(got, []string{lostID}) {
			t.Errorf("%s replaces %v, want %s", n.cfg.Name, got, lostID)
		}
	}
	return members
}

func TestLostControllersYieldToARebuildInEveryOrderOfReturn(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, voters := range []int{1, 3} {
		// 0 and 1 are the lost controllers. 2 is the successor, which was stopped too.
		for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
			t.Run(fmt.Sprint(voters, order), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					replaced, old := bereft(t)
					members := rebuild(t, replaced, inspect(t, replaced.cfg.DataDir, Selection{}).ClusterID, voters)
					members[0].close()
					members[0].Member, members[0].cfg.Listener = nil, nil
					for _, i := range order {
						if err := []*node{old[0], old[1], members[0]}[i].reopen(); err != nil {
							t.Fatal(err)
						}
						time.Sleep(10 * time.Second) // enough for the lost ones to elect a leader
					}
					for _, n := range old {
						n.awaitReady(ReadyRemoved)
					}
					leaderOf(t, members).propose("later")
					for _, n := range members {
						n.awaitReady(ReadyOK)
						eventually(t, "the rebuilt cluster's work", func() bool { return slices.Equal(n.journal.commands(), []string{"new", "later"}) })
					}
				})
			})
		}
	}
}

func TestDrillStopsNoController(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		production := trio(t)
		drill := open(t, config(t, "a"))
		drill.awaitReady(ReadyOK)
		drill.RecordPredecessors([]string{production[0].ClusterID()})
		for _, n := range production {
			drill.cfg.Peers = append(drill.cfg.Peers, n.cfg.Advertise)
		}
		drill.restart()
		time.Sleep(time.Minute)
		for _, n := range production {
			n.awaitReady(ReadyOK)
		}
		leaderOf(t, production).propose("job")
	})
}

func TestEmptyControllerJoinsTheSuccessorBesideALostOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		replaced, old := bereft(t)
		successor := rebuild(t, replaced, inspect(t, replaced.cfg.DataDir, Selection{}).ClusterID, 1)[0]
		if err := old[0].reopen(); err != nil {
			t.Fatal(err)
		}
		cfg := config(t, "d")
		cfg.Peers, cfg.JoinOnly = []string{old[0].cfg.Advertise, successor.cfg.Advertise}, true
		joining := open(t, cfg)
		eventually(t, "the join", func() bool { return joining.ClusterID() == successor.ClusterID() })
	})
}
