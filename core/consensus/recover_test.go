package consensus

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/test/testenv"
)

func plan(t *testing.T, dir string) (Recovery, error) {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	return o.PlanRecovery(t.Context())
}

// recovered makes a server's directory the only one of a new cluster.
func recovered(t *testing.T, dir string) Recovery {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	r, err := o.PlanRecovery(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if r, err = o.Recover(r, time.Now()); err != nil {
		t.Fatal(err)
	}
	return r
}

// bereft returns one of three servers that are all closed, and the two others.
func bereft(t *testing.T) (one *node, others []*node) {
	t.Helper()
	nodes := trio(t)
	leader := leaderOf(t, nodes)
	for i := range 5 {
		leader.propose(fmt.Sprintf("job %d", i))
	}
	for _, n := range nodes {
		eventually(t, n.cfg.Name+" to have all", func() bool { return len(n.journal.commands()) == 5 })
	}
	for _, n := range nodes {
		n.close()
		n.Member, n.cfg.Listener = nil, nil
	}
	return leader, without(nodes, leader)
}

func TestOneOfThreeRecoversWithEverythingAndTheOthersJoinEmpty(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, others := bereft(t)
		before := inspect(t, one.cfg.DataDir, Selection{})
		r := recovered(t, one.cfg.DataDir)
		if len(r.LeftBehind) != 2 || r.StateIndex != before.LastIndex || r.OldID != before.ClusterID || r.NewID == r.OldID || r.NewServer == r.OldServer {
			t.Errorf("%+v", r)
		}
		if v := verify(t, one.cfg.DataDir); len(v.Damage) > 0 {
			t.Errorf("the recovered directory is damaged: %v", v.Damage)
		}
		if kept := inspect(t, r.Backup, Selection{}); kept.ServerID != before.ServerID || kept.LastIndex != before.LastIndex {
			t.Errorf("kept of the old store: %+v", kept)
		}
		if err := one.reopen(); err != nil {
			t.Fatal(err)
		}
		one.awaitReady(ReadyOK)
		if got := one.journal.commands(); len(got) != 5 {
			t.Errorf("recovered with %v", got)
		}
		one.propose("job 5")
		for _, n := range others {
			n.cfg.DataDir = t.TempDir()
			if err := n.reopen(); err != nil {
				t.Fatal(err)
			}
			n.awaitReady(ReadyOK)
			if n.ClusterID() != r.NewID {
				t.Errorf("%s is in cluster %s", n.cfg.Name, n.ClusterID())
			}
			eventually(t, "all commands", func() bool { return len(n.journal.commands()) == 6 })
		}
		one.restart() // from the snapshot that the recovery wrote, and a log that goes on from it
		one.awaitReady(ReadyOK)
		if got := one.journal.commands(); len(got) != 6 {
			t.Errorf("started again with %v", got)
		}
	})
}

func TestServersOfTheOldClusterTakeThemselvesOutWhenTheyComeBack(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, others := bereft(t)
		recovered(t, one.cfg.DataDir)
		if err := one.reopen(); err != nil {
			t.Fatal(err)
		}
		one.awaitReady(ReadyOK)
		one.propose("new")
		for _, n := range others { // a majority of the old cluster
			if err := n.reopen(); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range others {
			select {
			case <-n.Removed():
			case <-time.After(10 * time.Second):
				t.Fatalf("%s goes on with the old cluster", n.cfg.Name)
			}
			n.awaitReady(ReadyRemoved)
			if !n.log.contains("cluster was recovered without this controller") {
				t.Errorf("%s does not say why", n.cfg.Name)
			}
		}
		eventually(t, "the refusal in the recovered server's log", func() bool {
			return one.log.contains("was recovered without it: move its data directory away")
		})
		if word, _ := one.Ready(); word != ReadyOK || !slices.Contains(one.journal.commands(), "new") {
			t.Errorf("the recovered server is %s and has %v", word, one.journal.commands())
		}
	})
}

func TestRecoveryElsewhereDoesNotReplaceACluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trio(t)
		leader := leaderOf(t, nodes)
		leader.propose("job")
		id := leader.ClusterID()
		for name, a := range map[string]transport.Reply{
			"another address": {ServerID: nodes[0].cfg.Name + "#new", Cluster: "c2", RecoveredFrom: []string{id}},
			"another name":    {ServerID: "x#new", Cluster: "c2", RecoveredFrom: []string{id}},
			"another cluster": {ServerID: without(nodes, leader)[0].cfg.Name + "#new", Cluster: "c2", RecoveredFrom: []string{"c1"}},
		} {
			address := without(nodes, leader)[0].cfg.Advertise
			if name == "another address" {
				address = "127.0.0.1:1"
			}
			leader.removal.ObserveReply(address, a)
			if leader.removal.IsRemoved() {
				t.Fatalf("%s: took itself out", name)
			}
		}
	})
}

func TestRecoveryIsRefusedWhileAnotherServerAnswers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, others := bereft(t)
		before := storetest.Checksums(t, one.cfg.DataDir)
		if err := others[0].reopen(); err != nil {
			t.Fatal(err)
		}
		_, err := plan(t, one.cfg.DataDir)
		if core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), others[0].cfg.Name+" at "+others[0].cfg.Advertise+" is running") {
			t.Errorf("plan: %v", err)
		}
		others[0].close()
		others[0].Member = nil
		// It takes connections and says nothing, as a paused process does.
		hung := listenAt(t, others[1].cfg.Advertise)
		defer hung.Close() //nolint:errcheck
		if _, err := plan(t, one.cfg.DataDir); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "an unidentified process listens") {
			t.Errorf("plan beside a process that hangs: %v", err)
		}
		if diff := cmp.Diff(before, storetest.Checksums(t, one.cfg.DataDir)); diff != "" {
			t.Error("a refused recovery changed files")
		}
	})
}

func TestRecoveryGoesOnBesideServersThatWereEmptied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, others := bereft(t)
		others[0].cfg.DataDir = t.TempDir()
		if err := others[0].reopen(); err != nil {
			t.Fatal(err)
		}
		if _, err := plan(t, one.cfg.DataDir); err != nil {
			t.Errorf("plan: %v", err)
		}
	})
}

func TestRecoveryOfADamagedStoreKeepsWhatCanBeRead(t *testing.T) {
	testenv.Slow(t)
	whole := stopped(t)
	for name, c := range map[string]struct {
		damage func(*testing.T, string)
		want   []string
	}{
		"last entry":         {storetest.Flip(datadir.StoreFile, "late 1"), []string{"early 0", "early 1", "early 2", "late 0"}},
		"entry in the midst": {storetest.Flip(datadir.StoreFile, "late 0"), []string{"early 0", "early 1", "early 2"}},
		"meta page":          {storetest.FlipAt(datadir.StoreFile, 16+48), nil},
		"snapshot":           {storetest.Truncate("state.bin"), []string{"early 0", "early 1", "early 2", "late 0", "late 1"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := whole
			cfg.DataDir = filepath.Join(t.TempDir(), "raft")
			if err := os.Rename(storetest.CopyDir(t, whole.DataDir), cfg.DataDir); err != nil {
				t.Fatal(err)
			}
			c.damage(t, cfg.DataDir)
			before := storetest.Checksums(t, cfg.DataDir)
			r := recovered(t, cfg.DataDir)
			if len(r.Damage) == 0 {
				t.Error("the plan tells no damage")
			}
			if n := len(storetest.Checksums(t, r.Backup)); n != len(before) {
				t.Errorf("%d files are kept of %d", n, len(before))
			}
			cfg.Listener = nil
			n := open(t, cfg)
			n.awaitReady(ReadyOK)
			var got []string
			for _, command := range n.journal.commands() {
				got = append(got, strings.TrimRight(command, " x"))
			}
			if c.want != nil && !slices.Equal(got, c.want) {
				t.Errorf("kept %v, want %v", got, c.want)
			}
		})
	}
}

func TestInterruptedRecoveryCanBeRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		one, _ := bereft(t)
		if err := os.MkdirAll(filepath.Join(one.cfg.DataDir+".recovering", "snapshots"), 0o700); err != nil {
			t.Fatal(err)
		}
		recovered(t, one.cfg.DataDir)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		o := openOffline(t, one.cfg.DataDir)
		if _, err := o.PlanRecovery(ctx); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), "is the only member of its cluster") {
			t.Errorf("once more: %v", err)
		}
	})
}
