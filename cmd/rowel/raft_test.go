package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// runningController runs a controller alone, and returns its address and what stops it and returns
// its data_dir.
func runningController(t *testing.T) (address string, stop func() (dataDir string)) {
	t.Helper()
	testenv.Slow(t)
	c := config.Default()
	c.Name, c.DataDir = "ctl-1", t.TempDir()
	testguest.LinkCodeCache(t, filepath.Join(c.DataDir, "cache"))
	c.API.Listen, c.Raft.Listen = "127.0.0.1:0", "127.0.0.1:0"
	c.Probes.Enabled, c.Metrics.Enabled = false, false
	c.Raft.HeartbeatTimeout, c.Raft.ElectionTimeout = 100*time.Millisecond, 100*time.Millisecond
	replica, err := controller.New(t.Context(), c, "test", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- replica.Run(ctx) }()
	end := sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		replica.Close()
	})
	t.Cleanup(end)
	return "unix:" + replica.SocketPath(), func() string { end(); return c.DataDir }
}

// stoppedController runs a controller that gets three jobs, stops it and returns its
// data_dir.
func stoppedController(t *testing.T) string {
	t.Helper()
	address, stop := runningController(t)
	for range 3 {
		rowel.Run(t, "submit", "--address", address, "--wrap", "true").OK(t)
	}
	return stop()
}

func TestRaftInspectPrintsAStoppedController(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	text := rowel.Run(t, "raft", "inspect", dir, "--entries", "100").OK(t)
	for _, want := range []string{"Server         ctl-1#", "Log            entries 1 to ", "founding member", "ctl-1  voter 127.0.0.1:", "submit_jobs"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	var out struct {
		Name    *string
		Entries []struct{ Type string }
		Damage  []any
	}
	if err := json.Unmarshal([]byte(rowel.Run(t, "raft", "inspect", filepath.Join(dir, "raft"), "--from", "1", "--entries", "1", "--json").OK(t)), &out); err != nil {
		t.Fatal(err)
	}
	if out.Name == nil || *out.Name != "ctl-1" || len(out.Entries) != 1 || out.Entries[0].Type != "configuration" || len(out.Damage) != 0 {
		t.Errorf("%+v", out)
	}
}

func TestRaftInspectExitsWith65OnDamage(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	path := filepath.Join(dir, "raft", "raft.db")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(b), `"incarnation":"`, `"Incarnation":"`)), 0o600); err != nil {
		t.Fatal(err)
	}
	got := rowel.Run(t, "raft", "inspect", dir)
	got.Fails(t, core.ExitBadInput, ": identity: corrupt: checksum mismatch")
	if !strings.Contains(got.Stdout, "Log ") {
		t.Errorf("what is whole is not printed: %s", got.Stdout)
	}
}

// verifyJSON holds the checked fields of raft verify --json.
type verifyJSON struct {
	Whole      bool
	FirstIndex uint64 `json:"first_index"`
	LastIndex  uint64 `json:"last_index"`
	StateIndex uint64 `json:"state_index"`
	Damage     []struct {
		File   string
		Offset *int64
	}
}

func TestRaftVerifyReplaysAStoppedController(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	if text := rowel.Run(t, "raft", "verify", dir).OK(t); !strings.Contains(text, "is intact.") {
		t.Error(text)
	}
	var out verifyJSON
	if err := json.Unmarshal([]byte(rowel.Run(t, "raft", "verify", dir, "--json").OK(t)), &out); err != nil {
		t.Fatal(err)
	}
	if !out.Whole || out.FirstIndex != 1 || out.StateIndex != out.LastIndex || out.LastIndex < 4 || out.Damage == nil {
		t.Errorf("%+v", out)
	}
}

func TestRaftVerifyExitsWith65OnDamage(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	path := filepath.Join(dir, "raft", "raft.db")
	if err := os.Truncate(path, 3*4096); err != nil {
		t.Fatal(err)
	}
	got := rowel.Run(t, "raft", "verify", dir, "--json")
	got.Fails(t, core.ExitBadInput, "raft.db at byte 12288: corrupt: the file is truncated")
	var out verifyJSON
	if err := json.Unmarshal([]byte(got.Stdout), &out); err != nil {
		t.Fatal(err)
	}
	if out.Whole || len(out.Damage) == 0 || out.Damage[0].File != "raft.db" || *out.Damage[0].Offset != 12288 {
		t.Errorf("%+v", out)
	}
}

func TestRaftRecoverRefusesAControllerThatIsAlone(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	rowel.Run(t, "raft", "recover", dir, "--accept-data-loss").Fails(t, core.ExitFailure, "no recovery is needed, start it")
	rowel.Run(t, "raft", "recover", filepath.Join(dir, "mistyped"), "--dry-run").Fails(t, core.ExitCannotOpen, "no such file")
}

func TestRaftRecoverKeepsWhatCanBeReadOfADamagedStore(t *testing.T) {
	t.Parallel()
	dir := stoppedController(t)
	path := filepath.Join(dir, "raft", "raft.db")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[16+48] ^= 1 // in the first of the two meta pages
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	planned := rowel.Run(t, "raft", "recover", dir)
	planned.Fails(t, core.ExitFailure, "not kept: raft.db at byte 0: corrupt: first meta page")
	planned.Fails(t, core.ExitFailure, "nothing was changed: give --accept-data-loss to run the recovery")
	var out struct {
		Done         bool
		Backup       *string
		NewClusterID *string `json:"new_cluster_id"`
		LeftBehind   []any   `json:"left_behind"`
	}
	done := rowel.Run(t, "raft", "recover", dir, "--accept-data-loss", "--json")
	if err := json.Unmarshal([]byte(done.Stdout), &out); err != nil || done.Code != 0 {
		t.Fatal(done, err)
	}
	if !out.Done || out.NewClusterID == nil || out.Backup == nil || len(out.LeftBehind) != 0 {
		t.Errorf("%+v", out)
	}
	rowel.Run(t, "raft", "verify", dir).OK(t)
	rowel.Run(t, "raft", "inspect", *out.Backup).Fails(t, core.ExitBadInput, "first meta page")
}

func TestRaftInspectExitsWith73WhereNothingCanBeOpened(t *testing.T) {
	rowel.Run(t, "raft", "inspect", filepath.Join(t.TempDir(), "mistyped")).Fails(t, core.ExitCannotOpen, "no such file or directory")
	rowel.Run(t, "raft", "inspect", t.TempDir()).Fails(t, core.ExitCannotOpen, "contains no controller data")
}
