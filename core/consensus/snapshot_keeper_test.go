package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/test/testenv"
)

// compact commits 10 commands and replaces most of the log by a snapshot.
func (n *node) compact() {
	n.t.Helper()
	for i := range 10 {
		n.propose(fmt.Sprint(i))
	}
	if err := n.server.Raft.Load().Snapshot().Error(); err != nil {
		n.t.Fatal(err)
	}
}

func compactedSolo(t *testing.T) *node {
	cfg := config(t, "solo")
	cfg.Log.TrailingLogs = 2
	n := open(t, cfg)
	n.awaitReady(ReadyOK)
	n.compact()
	return n
}

// damage calls harm on the files of the data directory that match.
func (n *node) damage(pattern string, harm func(path string) error) {
	n.t.Helper()
	paths, _ := filepath.Glob(filepath.Join(n.cfg.DataDir, pattern))
	if len(paths) == 0 {
		n.t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		if err := harm(path); err != nil {
			n.t.Fatal(err)
		}
	}
}

func TestDeletedSnapshotIsWrittenBack(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, pattern := range []string{"snapshots", "snapshots/*", "snapshots/*/meta.json", "snapshots/*/state.bin"} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				leader := compactedSolo(t)
				// At once, where RemoveAll could race with the repair.
				remove := func(path string) error { return os.Rename(path, filepath.Join(t.TempDir(), "gone")) }
				leader.damage(pattern, remove)
				leader.restart()
				leader.awaitReady(ReadyOK)
				leader.damage(pattern, remove)
				cfg := config(t, "follower")
				cfg.Peers, cfg.JoinOnly = []string{leader.cfg.Advertise}, true
				follower := open(t, cfg)
				eventually(t, "the follower to catch up", func() bool { return len(follower.journal.commands()) == 10 })
			})
		})
	}
}

func TestTruncatedSnapshotIsReplaced(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := compactedSolo(t)
		before := n.Status().SnapshotIndex
		n.damage("snapshots/*/state.bin", func(path string) error { return os.Truncate(path, 3) })
		eventually(t, "a new snapshot", func() bool { return n.Status().SnapshotIndex > before })
		n.restart()
		if got := len(n.journal.commands()); got != 10 {
			t.Errorf("%d commands after the restart, want 10", got)
		}
	})
}

// editLog changes the log of a closed node.
func (n *node) editLog(edit func(log logstore.Store, first, last uint64) error) {
	n.t.Helper()
	log := openLog(n.t, n.cfg.DataDir, n.cfg.Name)
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	if err := errors.Join(edit(log, first, last), log.Close()); err != nil {
		n.t.Fatal(err)
	}
}

func TestStoreWithoutItsSnapshotIsRefusedByName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := compactedSolo(t)
		n.close()
		n.damage("snapshots/*", os.RemoveAll)
		for _, log := range []string{"a compacted log", "an empty log"} {
			if err := n.reopen(); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), filepath.Join(n.cfg.DataDir, "snapshots")) {
				t.Fatalf("with %s: %v, want the missing snapshot named", log, err)
			}
			o, err := OpenOffline(n.cfg.DataDir, Meaning{Machine: func() Machine { return &journal{} }})
			if err != nil {
				t.Fatal(err)
			}
			if found, err := o.Verify(); err != nil || len(found.Damage) == 0 {
				t.Errorf("with %s, verify finds no damage (%v)", log, err)
			}
			o.Close()
			n.editLog(logstore.Store.DeleteRange)
		}
	})
}

func TestCrashWhileInstallingASnapshotIsSurvived(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := compactedSolo(t)
		n.close()
		n.editLog(func(log logstore.Store, first, last uint64) error { // the log from before the snapshot is still there
			return errors.Join(log.DeleteRange(first, last), log.StoreLog(&raft.Log{Index: 2, Term: 1, Type: raft.LogNoop}))
		})
		if err := n.reopen(); err != nil {
			t.Fatal(err)
		}
		n.awaitReady(ReadyOK)
		if got := n.propose("next"); got != 11 {
			t.Errorf("the next command is number %v, want 11", got)
		}
	})
}
