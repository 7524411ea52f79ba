package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestSnapshotRestoreRecordsJobsSkipsIDsAndMentionsTokens(t *testing.T) {
	t.Parallel()
	address, _ := runningController(t)
	on := func(words ...string) clitest.Result {
		return rowel.Run(t, append([]string{"--address", address}, words...)...)
	}
	path := filepath.Join(t.TempDir(), "state.snap")
	on("snapshot", "save", path).OK(t)
	on("submit", "--wrap", "true").OK(t)
	on("snapshot", "restore", path, "--skip-jobs", "18446744073709551615").Fails(t, core.ExitBadInput, "out of range")
	r := on("snapshot", "restore", path, "--skip-jobs", "100", "--foreign")
	if !strings.Contains(r.Stdout, "the next job ID is 101") || !strings.Contains(r.Stdout, "tokens were dropped") {
		t.Errorf("got %+v", r)
	}
	if out := on("history", "-S", "0001-01-01").OK(t); !strings.Contains(out, "CANCELLED") {
		t.Errorf("the history is\n%s", out)
	}
	on("report", "-S", "0001-01-01").OK(t)
}
