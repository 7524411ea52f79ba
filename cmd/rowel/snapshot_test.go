package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

// snapshotJSON holds the checked fields of snapshot save --json.
type snapshotJSON struct {
	Bytes           int64
	Whole           bool
	Format          int
	Version, SHA256 string
	Jobs            map[string]uint64
	ClusterID       string `json:"cluster_id"`
	NextJob         uint64 `json:"next_job"`
}

// savedSnapshot saves the state of a controller with three jobs.
func savedSnapshot(t *testing.T) (path string, saved snapshotJSON) {
	t.Helper()
	address, _ := runningController(t)
	for range 3 {
		rowel.Run(t, "submit", "--address", address, "--wrap", "true").OK(t)
	}
	path = filepath.Join(t.TempDir(), "state.snap")
	if err := json.Unmarshal([]byte(rowel.Run(t, "snapshot", "save", path, "--address", address, "--json").OK(t)), &saved); err != nil {
		t.Fatal(err)
	}
	return path, saved
}

func TestSnapshotSaveWritesWhatInspectReads(t *testing.T) {
	t.Parallel()
	path, saved := savedSnapshot(t)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode() != 0o600 || info.Size() != saved.Bytes {
		t.Errorf("the file has mode %v and %d bytes, want 0600 and %d", info.Mode(), info.Size(), saved.Bytes)
	}
	if !saved.Whole || saved.Jobs["PENDING"] != 3 || saved.NextJob != 4 || saved.Format != 2 || saved.Version != "test" {
		t.Errorf("saved %+v", saved)
	}
	out := rowel.Run(t, "snapshot", "inspect", path).OK(t)
	for _, want := range []string{"Cluster   rowel (" + saved.ClusterID + ")", "Checksum  valid, SHA-256 " + saved.SHA256, "Jobs      3 PENDING; the next job ID is 4"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

func TestSnapshotInspectNoticesDamage(t *testing.T) {
	t.Parallel()
	path, _ := savedSnapshot(t)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damaged := []byte(string(whole))
	damaged[len(damaged)/2] ^= 1
	file := clitest.WriteFile(t, filepath.Join(t.TempDir(), "x.snap"), string(damaged))
	got := rowel.Run(t, "snapshot", "inspect", file)
	got.Fails(t, core.ExitBadInput, "corrupt")
	if !strings.Contains(got.Stdout, "Checksum  WRONG") || !strings.Contains(got.Stdout, "Cluster   rowel") {
		t.Errorf("what can be read is not shown:\n%s", got.Stdout)
	}
	rowel.Run(t, "snapshot", "inspect", clitest.WriteFile(t, file, string(whole[:len(whole)-1]))).Fails(t, core.ExitBadInput, "corrupt")
	rowel.Run(t, "snapshot", "inspect", clitest.WriteFile(t, file, "#!/bin/sh\necho\n")).Fails(t, core.ExitBadInput, "not a snapshot")
}

func TestSnapshotSaveThatFailsLeavesTheOldFile(t *testing.T) {
	dir := t.TempDir()
	path := clitest.WriteFile(t, filepath.Join(dir, "state.snap"), "yesterday's")
	address := clitest.RefusingAddress(t)
	rowel.Run(t, "snapshot", "save", path, "--address", address, "--retry-timeout", "100ms").Fails(t, core.ExitUnavailable, address)
	if kept, err := os.ReadFile(path); err != nil || string(kept) != "yesterday's" {
		t.Errorf("the file has %q, %v", kept, err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("left in the directory: %v, %v", left, err)
	}
}

func TestSnapshotRestoreReplacesTheQueue(t *testing.T) {
	t.Parallel()
	address, _ := runningController(t)
	on := func(words ...string) clitest.Result {
		return rowel.Run(t, append([]string{"--address", address}, words...)...)
	}
	on("submit", "--wrap", "true").OK(t)
	path := filepath.Join(t.TempDir(), "state.snap")
	on("snapshot", "save", path).OK(t)
	on("cancel", "1").OK(t)
	on("submit", "--wrap", "true").OK(t)
	out := on("snapshot", "restore", path).OK(t)
	if want := "Restored " + path + ": 1 jobs; the next job ID is 3\n"; out != want {
		t.Errorf("said %q, want %q", out, want)
	}
	if queue := on("queue", "--json").OK(t); !strings.Contains(queue, `"job_id": 1`) || strings.Contains(queue, `"job_id": 2`) {
		t.Errorf("queued are\n%s", queue)
	}
	other, _ := runningController(t)
	rowel.Run(t, "--address", other, "snapshot", "restore", path).Fails(t, core.ExitFailure, "the file belongs to another cluster")
	rowel.Run(t, "--address", other, "snapshot", "restore", path, "--foreign", "--next-job", "500").OK(t)
	if out := rowel.Run(t, "--address", other, "submit", "--wrap", "true").OK(t); !strings.Contains(out, "500") {
		t.Errorf("the next job is %s", out)
	}
}
