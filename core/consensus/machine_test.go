package consensus

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// restore gives the bytes to a machine that has one command already, in cluster 5d0c3f.
func restore(t *testing.T, snapshot []byte) (*journal, *failstop.Latch, error) {
	t.Helper()
	j, failure := &journal{Commands: []string{"before"}}, failstop.NewLatch(func() {})
	f := &fsm{
		machine: j, ops: failstop.NewOperations(failure, nil, j), progress: raftstate.NewProgress(), clock: &clock{now: time.Now}, checkpoints: &checkpoints{},
		cluster: func() string { return "5d0c3f" }, level: newLevel(1),
	}
	return j, failure, f.Restore(io.NopCloser(bytes.NewReader(snapshot)))
}

func TestMachineTakesOnSnapshotsOfEveryFormat(t *testing.T) {
	for format := 1; format <= 2; format++ {
		written, err := os.ReadFile(filepath.Join("internal/snapfile/testdata", fmt.Sprintf("snapshot-%d.bin", format)))
		if err != nil {
			t.Fatal(err)
		}
		j, _, err := restore(t, written)
		if err != nil {
			t.Errorf("format %d: %v", format, err)
		}
		if diff := cmp.Diff([]string{"one", "two"}, j.commands()); diff != "" {
			t.Errorf("commands of format %d:\n%s", format, diff)
		}
	}
}

func TestMachineIsLeftAloneByADamagedSnapshot(t *testing.T) {
	var b bytes.Buffer
	storetest.Must(t, snapfile.Write(&b, SnapshotHeader{ClusterID: "5d0c3f"}, frozen(`{"Commands":["one","two"]}`)))
	damaged := b.Bytes()
	damaged[len(damaged)-1] ^= 1 // only the SHA-256 tells
	j, failure, err := restore(t, damaged)
	if !errors.Is(err, ErrCorrupt) || !failure.Failed() {
		t.Errorf("restored: %v; dead: %v", err, failure.Failed())
	}
	if diff := cmp.Diff([]string{"before"}, j.commands()); diff != "" {
		t.Errorf("commands afterwards:\n%s", diff)
	}
}

// endless is a machine whose snapshots go on for as long as they can be written.
type endless struct {
	*journal
	begun chan struct{}
}

func (e endless) Snapshot() (Snapshot, error) { return e, nil }

func (e endless) WriteTo(w io.Writer) (written int64, err error) {
	close(e.begun)
	page := make([]byte, 1<<20)
	_, _ = rand.Read(page) // else a gigabyte is a megabyte on disk, which is where it is noticed that the member stops
	for err == nil {
		var n int
		n, err = w.Write(page)
		written += int64(n)
	}
	return written, err
}

func TestCloseWaitsForNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		n.awaitReady(ReadyOK)
		n.propose("x")
		machine := endless{n.journal, make(chan struct{})}
		n.fsm.machine = machine
		go n.server.Raft.Load().Snapshot()
		<-machine.begun
		n.restart()
		if death, dead := n.Death(); dead {
			t.Errorf("died of %v", death)
		}
		n.awaitReady(ReadyOK)
	})
}
