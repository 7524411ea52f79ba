package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// journal is a Machine that can only be restored.
type journal struct {
	Machine
	Commands []string
}

func (j *journal) Reach(uint32) {}

func (j *journal) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, j)
}

// restore gives the bytes to a machine that has one command already, in cluster 5d0c3f.
func restore(t *testing.T, snapshot []byte) (*journal, *failstop.Latch, error) {
	t.Helper()
	j, failure := &journal{Commands: []string{"before"}}, failstop.NewLatch(func() {})
	f := &FSM{
		Machine: j, Ops: failstop.NewOperations(failure, nil, j), Progress: raftstate.NewProgress(), Clock: &Clock{Now: time.Now}, Checkpoints: &Checkpoints{},
		ClusterID: func() string { return "5d0c3f" }, Level: NewLevel(1),
	}
	return j, failure, f.Restore(io.NopCloser(bytes.NewReader(snapshot)))
}

func TestMachineTakesOnSnapshotsOfEveryFormat(t *testing.T) {
	for format := 1; format <= 2; format++ {
		written, err := os.ReadFile(filepath.Join("../snapfile/testdata", fmt.Sprintf("snapshot-%d.bin", format)))
		if err != nil {
			t.Fatal(err)
		}
		j, _, err := restore(t, written)
		if err != nil {
			t.Errorf("format %d: %v", format, err)
		}
		if diff := cmp.Diff([]string{"one", "two"}, j.Commands); diff != "" {
			t.Errorf("commands of format %d:\n%s", format, diff)
		}
	}
}

func TestMachineIsLeftAloneByADamagedSnapshot(t *testing.T) {
	var b bytes.Buffer
	storetest.Must(t, snapfile.Write(&b, snapfile.SnapshotHeader{ClusterID: "5d0c3f"}, strings.NewReader(`{"Commands":["one","two"]}`)))
	damaged := b.Bytes()
	damaged[len(damaged)-1] ^= 1 // only the SHA-256 tells
	j, failure, err := restore(t, damaged)
	if !errors.Is(err, datadir.ErrCorrupt) || !failure.Failed() {
		t.Errorf("restored: %v; dead: %v", err, failure.Failed())
	}
	if diff := cmp.Diff([]string{"before"}, j.Commands); diff != "" {
		t.Errorf("commands afterwards:\n%s", diff)
	}
}

func TestVersionThatDoesNotKnowASnapshotRestoresNothing(t *testing.T) {
	var b bytes.Buffer
	if err := snapfile.Write(&b, snapfile.SnapshotHeader{Index: 5, Term: 1, At: time.Unix(1, 0), Level: 2}, strings.NewReader(`{"Commands":["new"]}`)); err != nil {
		t.Fatal(err)
	}
	machine := &journal{}
	if _, err := Restore(machine, bytes.NewReader(b.Bytes()), "", NewLevel(1)); err == nil || len(machine.Commands) > 0 {
		t.Errorf("restored %v: %v", machine.Commands, err)
	}
	if header, err := Restore(machine, bytes.NewReader(b.Bytes()), "", NewLevel(2)); err != nil || header.Level != 2 {
		t.Errorf("header %+v: %v", header, err)
	}
}
