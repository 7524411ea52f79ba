package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/test/testenv"
)

// large is a command of 64 KiB that the journal refuses, so that its state stays small.
func (n *node) proposeLarge(i int) {
	n.t.Helper()
	text := fmt.Sprint("refuse ", i, " ", strings.Repeat("x", 64<<10))
	if _, err := n.Propose(n.t.Context(), say(text)); core.KindOf(err) != core.Conflict {
		n.t.Fatalf("propose: %v", err)
	}
}

func (n *node) logFileSize() int64 {
	n.t.Helper()
	info, err := os.Stat(filepath.Join(n.cfg.DataDir, datadir.StoreFile))
	if err != nil {
		n.t.Fatal(err)
	}
	return info.Size()
}

func TestLogFileStopsGrowingUnderSustainedLoad(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Log = Compaction{SnapshotSize: 1 << 20, SnapshotInterval: 30 * time.Millisecond}
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		for i := range 1024 { // 64 MiB
			n.proposeLarge(i)
			if i%16 == 15 { // compaction runs in the background, and a fast disk would outrun it
				eventually(t, "the log to be compacted", func() bool {
					first, _ := n.parts.log.FirstIndex()
					return n.Status().LastIndex-first <= 64
				})
			}
		}
		if !n.log.contains("reason=size") {
			t.Error("the size of the log triggered no compaction")
		}
		if size := n.logFileSize(); size > 32<<20 { // bbolt grows files by 16 MiB
			t.Errorf("the log's file has %d MiB after 64 MiB of entries", size>>20)
		}
		first, _ := n.parts.log.FirstIndex()
		if last, _ := n.parts.log.LastIndex(); last-first > 64 {
			t.Errorf("the log has %d to %d: %d entries of 64 KiB, want at most some 2 MiB", first, last, last-first)
		}
	})
}

func TestFewLargeEntriesAreCompactedBeforeTheThreshold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := config(t, "solo")
		cfg.Log = Compaction{SnapshotSize: 256 << 10, SnapshotInterval: time.Second}
		n := open(t, cfg)
		n.awaitReady(ReadyOK)
		for i := range 5 {
			n.proposeLarge(i)
		}
		eventually(t, "a snapshot", func() bool { return n.Status().SnapshotIndex >= 5 })
		n.restart()
		n.awaitReady(ReadyOK)
		n.proposeLarge(6)
		if first, _ := n.parts.log.FirstIndex(); first <= 3 {
			t.Errorf("the log still has entry %d", first)
		}
	})
}

func TestQuietLogIsCompactedOnce(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualCluster(t, 1)
		n := nodes[awaitVirtualLeader(t, nodes)]
		for i := range 3 {
			if _, err := n.Propose(t.Context(), say(fmt.Sprint(i))); err != nil {
				t.Fatal(err)
			}
		}
		last := n.Status().LastIndex
		time.Sleep(time.Minute)
		if index := n.Status().SnapshotIndex; index != 0 {
			t.Errorf("a snapshot after a minute, at %d", index)
		}
		time.Sleep(5 * time.Minute)
		index := n.Status().SnapshotIndex
		if index < last {
			t.Errorf("after six quiet minutes the snapshot is at %d, the log at %d", index, last)
		}
		taken := n.snapshots.Get()
		time.Sleep(time.Hour)
		if diff := cmp.Diff(taken, n.snapshots.Get()); diff != "" {
			t.Errorf("another snapshot of the same state:\n%s", diff)
		}
		closeVirtual(t, nodes)
	})
}
