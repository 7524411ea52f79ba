package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
		rowel(t, "submit", "--address", address, "--wrap", "true").ok(t)
	}
	path = filepath.Join(t.TempDir(), "state.snap")
	if err := json.Unmarshal([]byte(rowel(t, "snapshot", "save", path, "--address", address, "--json").ok(t)), &saved); err != nil {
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
	out := rowel(t, "snapshot", "inspect", path).ok(t)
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
	file := writeFile(t, filepath.Join(t.TempDir(), "x.snap"), string(damaged))
	got := rowel(t, "snapshot", "inspect", file)
	got.fails(t, core.ExitBadInput, "corrupt")
	if !strings.Contains(got.stdout, "Checksum  WRONG") || !strings.Contains(got.stdout, "Cluster   rowel") {
		t.Errorf("what can be read is not shown:\n%s", got.stdout)
	}
	rowel(t, "snapshot", "inspect", writeFile(t, file, string(whole[:len(whole)-1]))).fails(t, core.ExitBadInput, "corrupt")
	rowel(t, "snapshot", "inspect", writeFile(t, file, "#!/bin/sh\necho\n")).fails(t, core.ExitBadInput, "not a snapshot")
}

func TestSnapshotSaveThatFailsLeavesTheOldFile(t *testing.T) {
	dir := t.TempDir()
	path := writeFile(t, filepath.Join(dir, "state.snap"), "yesterday's")
	address := refusingAddress(t)
	rowel(t, "snapshot", "save", path, "--address", address, "--patience", "100ms").fails(t, core.ExitUnavailable, address)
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
	on := func(words ...string) result { return rowel(t, append([]string{"--address", address}, words...)...) }
	on("submit", "--wrap", "true").ok(t)
	path := filepath.Join(t.TempDir(), "state.snap")
	on("snapshot", "save", path).ok(t)
	on("cancel", "1").ok(t)
	on("submit", "--wrap", "true").ok(t)
	out := on("snapshot", "restore", path).ok(t)
	if want := "Restored " + path + ": 1 jobs; the next job ID is 3\n"; out != want {
		t.Errorf("said %q, want %q", out, want)
	}
	if queue := on("queue", "--json").ok(t); !strings.Contains(queue, `"job_id": 1`) || strings.Contains(queue, `"job_id": 2`) {
		t.Errorf("queued are\n%s", queue)
	}
	other, _ := runningController(t)
	rowel(t, "--address", other, "snapshot", "restore", path).fails(t, core.ExitFailure, "the file belongs to another cluster")
	rowel(t, "--address", other, "snapshot", "restore", path, "--foreign", "--next-job", "500").ok(t)
	if out := rowel(t, "--address", other, "submit", "--wrap", "true").ok(t); !strings.Contains(out, "500") {
		t.Errorf("the next job is %s", out)
	}
}
