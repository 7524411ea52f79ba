package consensus

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core"
)

func (n *node) proposeNew(ctx context.Context) error {
	_, err := n.Propose(ctx, say("level 2 command"))
	return err
}

func TestNewCommandsWaitUntilEveryMemberKnowsThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		versions := []uint32{2, 1, 2}
		nodes := trioOf(t, func(c *Config) {
			c.Level = versions[0]
			versions = versions[1:]
		})
		for _, n := range nodes {
			n.awaitReady(ReadyOK)
		}
		old := nodes[1]
		leader := leaderOf(t, nodes)
		leader.propose("old command")
		if err := leader.proposeNew(t.Context()); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "not every controller knows") {
			t.Fatalf("new command in a cluster with an old member: %v", err)
		}
		old.cfg.Level = 2
		old.restart()
		eventually(t, "the new command to be taken", func() bool { return leaderOf(t, nodes).proposeNew(t.Context()) == nil })
		eventually(t, "everybody to have it", func() bool { return len(old.journal.commands()) == 2 })
	})
}

func TestLowLevelIsNotServedUntilAQuorumIsUpgraded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trioOf(t, func(c *Config) { c.Level = 1 })
		for _, n := range nodes {
			n.awaitReady(ReadyOK)
		}
		leaderOf(t, nodes).propose("old command")
		upgrade := func(n *node) {
			n.cfg.Level, n.cfg.ServedLevel = 3, 2
			n.restart()
		}
		upgrade(nodes[0])
		nodes[0].awaitReady(ReadyUpgrading)
		if err := nodes[0].CheckLevel(); core.KindOf(err) != core.Unavailable {
			t.Errorf("it serves at level 1: %v", err)
		}
		eventually(t, "it to replicate", func() bool { return len(nodes[0].journal.commands()) == 1 })

		nodes[2].close() // for good
		upgrade(nodes[1])
		for _, n := range nodes[:2] {
			n.awaitReady(ReadyOK)
			if level := n.level.Cluster(); level != 2 {
				t.Errorf("%s is at level %d", n.cfg.Name, level)
			}
		}
		if err := leaderOf(t, nodes[:2]).proposeNew(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestNewClusterBeginsWithWhatAllItsFoundersKnow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trioOf(t, func(c *Config) { c.Level = 2 })
		for _, n := range nodes {
			n.awaitReady(ReadyOK)
		}
		if err := leaderOf(t, nodes).proposeNew(t.Context()); err != nil {
			t.Error(err)
		}
		for _, n := range nodes {
			if n.log.contains("feature level raised") {
				t.Errorf("%s had to raise the level", n.cfg.Name)
			}
		}
	})
}

func TestVersionThatDoesNotKnowTheLogStartsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Level = 2
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		if err := n.proposeNew(t.Context()); err != nil {
			t.Fatal(err)
		}
		n.close()
		n.cfg.Level = 1
		if err := n.reopen(); err == nil || !strings.Contains(err.Error(), "at feature level 2 and this version supports 1") {
			t.Fatalf("an old version opened the log: %v", err)
		}
		if applied := n.journal.entries(); applied != 0 {
			t.Errorf("it applied %d entries", applied)
		}
		n.cfg.Level = 2
		if err := n.reopen(); err != nil {
			t.Fatal(err)
		}
		n.awaitReady(ReadyOK)
		if err := n.proposeNew(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestServerOfAnOldVersionIsNotTakenIn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Level = 2
		solo := open(t, cfg)
		solo.awaitReady(ReadyOK)
		n := open(t, newcomer(t, "late", solo))
		eventually(t, "the new server to hear why it has to wait", func() bool { return strings.Contains(n.Status().WaitsFor, "upgrade it first") })
	})
}
