package consensus

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/bootstrap"
	"github.com/rowelhq/rowel/test/testenv"
)

// grownCluster returns a founder without peers and the two voters that joined it.
func grownCluster(t *testing.T) (*node, []*node) {
	cfg := config(t, "a")
	cfg.PeersFile = filepath.Join(t.TempDir(), "known-peers")
	founder := open(t, cfg)
	founder.awaitReady(ReadyOK)
	founder.propose("kept")
	var others []*node
	for _, name := range []string{"b", "c"} {
		joining := config(t, name)
		joining.Peers = []string{founder.cfg.Advertise}
		others = append(others, open(t, joining))
	}
	eventually(t, "three voters", func() bool {
		known, _ := os.ReadFile(cfg.PeersFile)
		return len(others[0].committed.Get().Voters()) == 3 && len(others[1].committed.Get().Voters()) == 3 && len(strings.Fields(string(known))) == 2
	})
	return founder, others
}

func TestFounderWithoutPeersIsWarnedOfUntilCorrected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		founder, others := grownCluster(t)
		all := append(others, founder)
		for _, n := range all {
			mustWarn(t, n.Member, "controller a has no raft.peers")
		}
		founder.cfg.Peers = []string{others[0].cfg.Advertise}
		founder.restart()
		for _, n := range all {
			eventually(t, "the warning to end", func() bool { return !warns(n.Member, "split brain") })
		}
	})
}

func TestWipedFounderRejoinsTheClusterThatCallsIt(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		founder, others := grownCluster(t)
		founder.cfg.DataDir, founder.cfg.PeersFile, founder.cfg.FoundingDelay = t.TempDir(), "", 10*time.Second
		founder.restart()
		founder.awaitReady(ReadyOK)
		if founder.ClusterID() != others[0].ClusterID() || len(founder.journal.commands()) != 1 {
			t.Errorf("the founder is in cluster %s with %q", founder.ClusterID(), founder.journal.commands())
		}
	})
}

func TestFounderWithoutItsStoreWaitsForStoppedPeers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		founder, others := grownCluster(t)
		others[0].close()
		others[1].close()
		founder.cfg.DataDir = t.TempDir()
		founder.restart()
		eventually(t, "the founder to name the way out", func() bool { return strings.Contains(founder.Status().WaitsFor, founder.cfg.PeersFile) })
		others[0].restart()
		others[1].restart()
		founder.awaitReady(ReadyOK)
		if founder.ClusterID() != others[0].ClusterID() {
			t.Error("the founder formed a second cluster")
		}
	})
}

func TestAccidentalClusterLeavesServiceOnceTheRealOneHasAQuorum(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		founder, others := grownCluster(t)
		others[0].close()
		others[1].close()
		founder.cfg.DataDir, founder.cfg.PeersFile = t.TempDir(), ""
		founder.restart()
		founder.awaitReady(ReadyOK)

		others[0].restart()
		mustWarn(t, founder.Member, others[0].ClusterID())
		mustWarn(t, others[0].Member, founder.ClusterID())
		founder.propose("a minority stops no cluster")

		others[1].restart()
		founder.awaitReady(ReadySplitBrain)
		for _, n := range others {
			mustWarn(t, n.Member, "it has left service")
			n.awaitReady(ReadyOK)
		}
		others[0].close()
		others[1].close()
		founder.restart()
		if _, err := founder.Propose(t.Context(), say("lost")); core.KindOf(err) != core.Unavailable || !strings.Contains(err.Error(), "split brain") {
			t.Errorf("after a restart a proposal ends with %v", err)
		}
		founder.damage(bootstrap.FenceFile, os.Remove)
		founder.restart()
		founder.awaitReady(ReadyOK)
		if got := founder.journal.commands(); len(got) != 1 {
			t.Errorf("the fenced store holds %q", got)
		}
	})
}

func TestLoneControllerYieldsOnlyToPeersOfItsOwnClusterName(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		lone := open(t, config(t, "d"))
		lone.cfg.Cluster, lone.cfg.Peers = "another", nodes[0].cfg.Peers
		lone.restart()
		lone.awaitReady(ReadyOK)
		lone.cfg.Cluster = "test"
		lone.restart()
		lone.awaitReady(ReadySplitBrain)
		// It leaves service at the first answer, and may not reach the other peers.
		if !slices.ContainsFunc(nodes, func(n *node) bool { return warns(n.Member, lone.ClusterID()) }) {
			t.Error("no peer warns of the second cluster")
		}
		for _, n := range nodes {
			n.awaitReady(ReadyOK)
		}
	})
}
