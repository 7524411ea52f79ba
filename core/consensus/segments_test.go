package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
	"github.com/rowelhq/rowel/test/testenv"
)

// inSegments keeps a server's log in the files of raft-wal.
func inSegments(cfg *Config) { cfg.LogStore = LogRaftWAL }

// founded makes the store of a cluster with entries 1 to 20 and closes it.
func founded(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	l := openLog(t, dir, "a", LogRaftWAL)
	id, err := l.Identity()
	id.Cluster = "c"
	storetest.Must(t, err, l.Bootstrap(id, storetest.FirstEntry()), l.StoreLogs(storetest.Entries(2, 15)), l.StoreLogs(storetest.Entries(16, 20)), l.Close())
	return dir
}

func TestClusterKeepsItsLogInSegments(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := trioOf(t, func(c *Config) {
			inSegments(c)
			c.Log = Compaction{SnapshotThreshold: 8, SnapshotInterval: 20 * time.Millisecond, TrailingLogs: 4}
		})
		leader := leaderOf(t, nodes)
		late := without(nodes, leader)[0]
		late.awaitReady(ReadyOK)
		late.close()
		for range 40 {
			leader.propose("entry")
		}
		eventually(t, "the log to go on without what the late server lacks", func() bool {
			first, _ := leader.parts.log.FirstIndex()
			return first > 20
		})
		if err := late.reopen(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the late server to have a snapshot and what follows", func() bool { return len(late.journal.commands()) == 40 })
		for _, n := range nodes {
			n.close()
		}
		for _, n := range nodes {
			if err := n.reopen(); err != nil {
				t.Fatal(err)
			}
		}
		leaderOf(t, nodes).propose("after a restart")
		eventually(t, "everybody to have everything", func() bool {
			for _, n := range nodes {
				if len(n.journal.commands()) != 41 {
					return false
				}
			}
			return true
		})
	})
}

func TestLogIsNotOpenedAsAnotherKind(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		for kept, as := range map[string]string{LogBolt: LogRaftWAL, LogRaftWAL: LogBolt} {
			cfg := config(t, "solo")
			cfg.LogStore = kept
			n := open(t, cfg)
			n.awaitReady(ReadyOK)
			n.propose("kept")
			n.close()
			before := storetest.Checksums(t, cfg.DataDir)
			n.cfg.LogStore = as
			if err := n.reopen(); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "uses the log store "+kept) {
				t.Errorf("a log of %s opened as %s: %v", kept, as, err)
			}
			if diff := cmp.Diff(before, storetest.Checksums(t, cfg.DataDir)); diff != "" {
				t.Error("what was refused was changed")
			}
			n.cfg.LogStore = kept
			if err := n.reopen(); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestSegmentsAreInspectedAndVerifiedOffline(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		inSegments(&cfg)
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		n.propose("early")
		n.propose("late")
		n.close()
		before := storetest.Checksums(t, cfg.DataDir)
		i := inspect(t, cfg.DataDir, Selection{Count: 1})
		if len(i.Damage) > 0 || i.Configuration == nil || len(i.Entries) != 1 || !cmp.Equal(i.Entries[0].Commands, []string{"late"}) {
			t.Errorf("inspection %+v", i)
		}
		if v := verify(t, cfg.DataDir); len(v.Damage) > 0 || v.LastIndex != i.LastIndex || v.StateIndex != v.LastIndex {
			t.Errorf("verification %+v", v)
		}
		if diff := cmp.Diff(before, storetest.Checksums(t, cfg.DataDir)); diff != "" {
			t.Error("reading changed the directory")
		}
	})
}

func TestDamagedSegmentsAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(t *testing.T, dir string)
		want   string
	}{
		"entry flipped": {func(t *testing.T, dir string) {
			paths, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
			storetest.Must(t, err)
			b, err := os.ReadFile(paths[0])
			storetest.Must(t, err)
			storetest.FlipAll(b, "entry 10")
			storetest.Must(t, os.WriteFile(paths[0], b, 0o600))
		}, "corrupt"},
		"end gone": {func(t *testing.T, dir string) {
			paths, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
			storetest.Must(t, err, os.Remove(paths[0]))
		}, "it ends at entry 0, but had reached entry 20"},
		"index gone": {func(t *testing.T, dir string) { storetest.Must(t, os.Remove(filepath.Join(dir, "log", "wal-meta.db"))) }, "wal-meta.db: no such file"},
		"log gone":   {func(t *testing.T, dir string) { storetest.Must(t, os.RemoveAll(filepath.Join(dir, "log"))) }, "log: no such file"},
		"store gone": {storetest.Remove(datadir.StoreFile), "a write-ahead log is present, but raft.db is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config(t, "a")
			inSegments(&cfg)
			cfg.DataDir, cfg.Listener = founded(t), listen(t)
			c.damage(t, cfg.DataDir)
			m, err := Open(cfg, &journal{})
			if err == nil {
				_ = m.Close(t.Context())
				t.Fatal("opened a damaged log")
			}
			_ = cfg.Listener.Close()
			if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want ErrCorrupt and %q", err, c.want)
			}
		})
	}
}
