package consensus

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/membertest"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

// The intervals and the limit of package divergence.
const (
	compareEvery   = time.Second
	checkpointTime = 10 * time.Second
	checkpointSize = 1024
	compareTime    = 2 * time.Second
)

// damagedTrio runs three members with some commands, damages those that are chosen, and
// lets time pass for a checkpoint. The leader is the first of nodes.
func damagedTrio(t *testing.T, chosen ...int) []*virtualNode {
	t.Helper()
	nodes := virtualCluster(t, 3)
	leader := awaitVirtualLeader(t, nodes)
	nodes = append(nodes[leader:len(nodes):len(nodes)], nodes[:leader]...)
	proposeVirtual(t, nodes[0], "before")
	time.Sleep(time.Second)
	for _, i := range chosen {
		nodes[i].journal.damage()
	}
	proposeVirtual(t, nodes[0], "between")
	time.Sleep(checkpointTime + 2*compareEvery)
	return nodes
}

func proposeVirtual(t *testing.T, n *virtualNode, text string) {
	t.Helper()
	if _, err := n.Propose(t.Context(), say(text)); err != nil {
		t.Fatalf("propose %q: %v", text, err)
	}
}

// mustHaveDiverged checks that a node died of it, and that its store does not start again.
func mustHaveDiverged(t *testing.T, n *virtualNode, holders ...*virtualNode) {
	t.Helper()
	death, dead := n.Death()
	if !dead || death.Kind != DeathDiverged {
		t.Fatalf("%s died %t of %+v, want diverged", n.ServerID(), dead, death)
	}
	for _, other := range holders {
		if name := identity.NameOf(other.ServerID()); !strings.Contains(death.Cause.Error(), name) {
			t.Errorf("%s is not named in: %v", name, death.Cause)
		}
	}
	if _, err := Open(n.cfg, &journal{}); !errors.Is(err, ErrQuarantined) || !strings.Contains(err.Error(), "move the data directory away") {
		t.Errorf("opened again: %v", err)
	}
}

func mustLive(t *testing.T, nodes ...*virtualNode) {
	t.Helper()
	for _, n := range nodes {
		if death, dead := n.Death(); dead {
			t.Errorf("%s died: %+v", n.ServerID(), death)
		}
	}
}

func TestFollowerThatDiffersDiesAndTheOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t, 1)
		mustHaveDiverged(t, nodes[1], nodes[0], nodes[2])
		mustLive(t, nodes[0], nodes[2])
		proposeVirtual(t, nodes[0], "after")
		if s := nodes[0].Status(); s.AgreedIndex == 0 || s.Dissenters != 1 {
			t.Errorf("agreed at %d of %d with %d dissenters", s.AgreedIndex, s.CheckpointIndex, s.Dissenters)
		}
		closeVirtual(t, nodes)
	})
}

func TestLeaderThatDiffersDiesAndTheOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t, 0)
		mustHaveDiverged(t, nodes[0], nodes[1], nodes[2])
		nodes[0].transport.DisconnectAll() // as the stream is cut off
		mustLive(t, nodes[1], nodes[2])
		proposeVirtual(t, nodes[1:][awaitVirtualLeader(t, nodes[1:])], "after")
		closeVirtual(t, nodes)
	})
}

func TestNobodyDiesWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t)
		isolate(nodes, 2)
		nodes[1].journal.damage()
		proposeVirtual(t, nodes[0], "again")
		time.Sleep(checkpointTime + 2*compareEvery + compareTime)
		mustLive(t, nodes...)
		if n := nodes[0].Status().Dissenters; n != 2 {
			t.Errorf("%d dissenters, want both", n)
		}
		connect(nodes, 2)
		proposeVirtual(t, nodes[0], "and again")
		time.Sleep(checkpointTime + 2*compareEvery + compareTime)
		mustHaveDiverged(t, nodes[1], nodes[0], nodes[2])
		mustLive(t, nodes[0], nodes[2])
		closeVirtual(t, nodes)
	})
}

func TestReplicasOfTwoVersionsCompareNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t)
		nodes[1].journal.setFormat(2)
		proposeVirtual(t, nodes[0], "in between")
		time.Sleep(checkpointTime + 2*compareEvery + compareTime)
		mustLive(t, nodes...)
		if s := nodes[0].Status(); s.AgreedIndex <= nodes[0].progress.Changed.Load() || s.Dissenters != 0 {
			t.Errorf("agreed at %d of %d with %d dissenters", s.AgreedIndex, s.CheckpointIndex, s.Dissenters)
		}
		closeVirtual(t, nodes)
	})
}

func TestQuietClusterIsNotComparedAgain(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t)
		made := nodes[0].Status()
		if made.AgreedIndex == 0 {
			t.Error("no checkpoint after a change")
		}
		time.Sleep(5 * time.Minute) // of which ten seconds would do for another one
		if now := nodes[0].Status(); now.AgreedIndex != made.AgreedIndex {
			t.Errorf("compared at %d and again at %d", made.AgreedIndex, now.AgreedIndex)
		}
		closeVirtual(t, nodes)
	})
}

func TestVerdictOfAMinorityIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := damagedTrio(t)
		index := nodes[1].Status().CheckpointIndex
		about := identity.Checkpoint{Index: index, Format: 0, Sum: "ab"}
		h := nodes[0].client.Hello("b")
		h.TargetID, h.Checkpoint = nodes[1].ServerID(), &about
		for _, holders := range [][]string{nil, {nodes[0].ServerID()}, {nodes[0].ServerID(), "stranger#1", "stranger#2"}} {
			h.Holders = holders
			if a := nodes[1].admit(transport.PurposeCompare, h); a.Refusal == "" {
				t.Errorf("%v were taken for a majority", holders)
			}
		}
		h.Checkpoint = nil
		if a := nodes[1].admit(transport.PurposeCompare, h); a.Refusal == "" {
			t.Error("a comparison of nothing was answered")
		}
		mustLive(t, nodes...)
		closeVirtual(t, nodes)
	})
}

// TestQuarantinedServerComesBackWithAnEmptyStore goes the way that the refusal tells.
func TestQuarantinedServerComesBackWithAnEmptyStore(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		leader.propose("before")
		victim := without(nodes, leader)[0]
		eventually(t, "the victim to have the command", func() bool { return len(victim.journal.commands()) == 1 })
		victim.journal.damage()
		for range checkpointSize { // makes a comparison due at once
			leader.checkpoints.Applied()
		}
		victim.mustBeDead(DeathDiverged, nil)
		victim.close()
		if err := victim.reopen(); !errors.Is(err, ErrQuarantined) || !strings.Contains(err.Error(), victim.cfg.DataDir) {
			t.Fatalf("opened again: %v", err)
		}
		if v := verify(t, victim.cfg.DataDir); v.Quarantine == "" || !strings.Contains(v.Diagnosis, "test the machine's memory") {
			t.Errorf("quarantine %q, diagnosis %q", v.Quarantine, v.Diagnosis)
		}
		leaderOf(t, without(nodes, victim)).propose("after")
		victim.cfg.DataDir = t.TempDir()
		if err := victim.reopen(); err != nil {
			t.Fatal(err)
		}
		victim.awaitReady(ReadyOK)
		eventually(t, "the newcomer to have all", func() bool {
			return cmp.Equal(victim.journal.commands(), []string{"before", "after"})
		})
	})
}

func TestMarkThatCannotBeWrittenIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 3)
		leader := awaitVirtualLeader(t, nodes)
		victim := nodes[(leader+1)%3]
		victim.server.Identity.Store = &membertest.Identity{Err: errDisk}
		proposeVirtual(t, nodes[leader], "before")
		time.Sleep(time.Second)
		victim.journal.damage()
		time.Sleep(checkpointTime + 2*compareEvery)
		death, _ := victim.Death()
		if death.Kind != DeathDiverged || !errors.Is(death.Cause, errDisk) || !strings.Contains(death.Cause.Error(), "do not start it again") {
			t.Errorf("died of %+v", death)
		}
		closeVirtual(t, nodes)
	})
}

func (j *journal) setFormat(format uint32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.format = format
}
