package raftcmd

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/devtest"
	"github.com/rowelhq/rowel/core"
)

func TestRebuildListsItsEndsByOwner(t *testing.T) {
	r := &restorer{out: snapshotRestoreOutput{AbsentNodes: []string{"n1", "n2"}, Ended: []endedAttempt{
		{User: "ann", Job: "1", Name: "a\x1b", Requeued: true}, {User: "ann", Job: "2_1", Name: "b"}, {User: "bob", Job: "3", Name: "c"},
	}}}
	got := strings.Split(r.endedText(), "\n")
	want := []string{"Tell their owners", "  ann", "runs again", "job 2_1 (b) must be", "  bob", "job 3 (c)", "yet: n[1-2]", "To list", "sacct", ""}
	for i, line := range got {
		if len(got) != len(want) || !strings.Contains(line, want[i]) || strings.Contains(line, "\x1b") {
			t.Fatalf("got %q", got)
		}
	}
	tokens := keptTokens(core.Restored{KeptTokens: "a n[1-4]\nb gpu1"})
	if text := tokensText(tokens); !strings.HasSuffix(text, ":\n  a for n[1-4]\n  b for gpu1\n") {
		t.Errorf("got %q", text)
	}
}

func TestRebuildListsTheJobsOfANodeThatHasLostItsSpool(t *testing.T) {
	lost, backup := savedCluster(t)
	lost.Rowel("submit", "--job-name=long", "--no-requeue", "--wrap=sleep 600")
	lost.Await("the job", func() bool { return strings.Contains(lost.Rowel("squeue", "-h", "-o%t"), "R") })
	prints(t, lost, ".*", "save", backup)
	summary, err := VerifyBackup(backup)
	if err != nil || !strings.Contains(summary.Text, "1 RUNNING") {
		t.Errorf("%+v, %v", summary, err)
	}
	for _, bad := range []string{lost.Dir, backup + ".missing", lost.WriteFile("text", "no backup")} {
		if _, err := VerifyBackup(bad); core.KindOf(err) != core.Invalid {
			t.Errorf("%s gives %v", bad, err)
		}
	}

	c := devtest.Start(t, "cpus = 2")
	c.Await("the node", func() bool { return strings.Contains(c.Rowel("sinfo", "-h", "-o%t"), "idle") })
	prints(t, c, `.*Tell their owners:\n  \S+\n    job 3 \(long\) must be submitted again\nTo list[^\n]*\n  sacct[^\n]*\n`,
		"restore", "--foreign", "--skip-jobs=10", backup)
	if err := c.Execute(Backup(), "", "take-over-archive").Err; core.KindOf(err) != core.Conflict {
		t.Errorf("a take-over without a database gives %v", err)
	}
}
