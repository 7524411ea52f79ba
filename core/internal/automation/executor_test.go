package automation

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/program"
)

func TestCommandGetsItsInputAndIsRetried(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	script := `echo "$ROWEL_IDEMPOTENCY_KEY $1 $(cat)" >>"$0"; echo out; [ "$(wc -l <"$0")" = 2 ]`
	x := &Executor{Commands: []program.Command{{Name: "x", Argv: []string{"/bin/sh", "-c", script, log}}}, Logger: hclog.NewNullLogger()}
	outcome := x.execute(t.Context(), &core.CommandCall{ID: "7", Command: "x", Nodes: "n[1-2]", Stdin: "$HOME", Retry: true})
	got, _ := os.ReadFile(log)
	if string(got) != strings.Repeat("7 n[1-2] $HOME\n", 2) || outcome != (core.CommandOutcome{ID: "7", Output: "out\n"}) {
		t.Errorf("outcome %+v after:\n%s", outcome, got)
	}
}

func TestRebootFallsBackToTheController(t *testing.T) {
	s := newSite(t, 1)
	s.must(core.RebootNodes{Names: []string{"n0"}, Reboot: core.Reboot{By: "root", Reason: "kernel", Next: core.RebootThenDrain}})
	call := s.finishCalls("")[0]
	x := &Executor{View: s.store.View, Logger: hclog.NewNullLogger()}
	x.RunOnNode = func(context.Context, *core.CommandCall) (core.CommandOutcome, error) {
		return core.CommandOutcome{}, core.Errorf(core.NotFound, "the agent lacks it")
	}
	if outcome := x.execute(t.Context(), call); outcome.Error != "the agent lacks it" {
		t.Errorf("without any command: %+v", outcome)
	}
	x.Commands = []program.Command{{Name: core.RebootCommand, Argv: []string{"/bin/echo"}}}
	if outcome := x.execute(t.Context(), call); outcome.Output != "n0\n" {
		t.Errorf("with the controller's command: %+v", outcome)
	}
	s.boot("n0")
	if outcome := x.execute(t.Context(), call); outcome.Output != "" || s.node("n0").DrainReason != "kernel" {
		t.Errorf("after the reboot: %+v, node %+v", outcome, s.node("n0"))
	}
}
