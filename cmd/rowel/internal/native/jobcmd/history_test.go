package jobcmd_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHistoryPrintsTheColumnsOfSacct(t *testing.T) {
	want := `JobID      JobName User  Partition State   ExitCode  Elapsed Start               End                 NodeList
7          train   alice main      RUNNING      0:0 01:00:05 2026-12-01T10:59:55 Unknown             n[1-2]
12_[4-7%2] sweep   bob   main      PENDING      0:0 00:00:00 Unknown             Unknown             None assigned
12_3       sweep   bob   main      FAILED       0:9 00:00:42 2026-12-01T11:59:10 2026-12-01T11:59:52 n1
`
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "history").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestHistorySaysWhenTheLimitCutSomeOff(t *testing.T) {
	f := rowel.Populated(t)
	f.Truncated = true
	got := f.Run(t, "history", "-n", "3")
	if got.Code != 0 || got.Stderr != "rowel: output truncated to 3 jobs: add filters, or raise --limit\n" {
		t.Errorf("exit code %d, stderr %q", got.Code, got.Stderr)
	}
	if f.Asked.GetLimit() != 3 {
		t.Errorf("asked for %d", f.Asked.GetLimit())
	}
}

func TestHistoryAsksForATimeAndStates(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Run(t, "history", "-S", "2026-11-30", "-E", "now-1hour", "-s", "F", "-u", "bob").OK(t)
	since, until := f.Asked.GetSince().AsTime(), f.Asked.GetUntil().AsTime()
	if since.Format("01-02 15:04") != "11-30 00:00" || until.Format("01-02 15:04") != "12-01 11:00" {
		t.Errorf("asked from %v to %v", since, until)
	}
	if diff := cmp.Diff([]string{"bob"}, f.Asked.GetUsers()); diff != "" {
		t.Error(diff)
	}
	rowel.Run(t, "history", "-n", "0").Fails(t, 64, "--limit must be at least 1")
	rowel.Run(t, "history", "-n", "x").Fails(t, 64, "history: invalid value \"x\"")
	rowel.Run(t, "history", "-E", "soon").Fails(t, 64, `--endtime: invalid time "soon"`)
}

func TestHistoryTakesFiltersAndColumnsOfSacct(t *testing.T) {
	f := rowel.Populated(t)
	text := f.Run(t, "history", "-A", "physics", "-N", "n[1-2]", "-D", "-P", "-o", "jobid,state,totalcpu").OK(t)
	if first, _, _ := strings.Cut(text, "\n"); first != "JobID|State|TotalCPU" {
		t.Errorf("the header is %q", first)
	}
	if diff := cmp.Diff([]string{"n1", "n2"}, f.Asked.GetNodes()); diff != "" || f.Asked.GetAccounts()[0] != "physics" || !f.Asked.GetAttempts() {
		t.Errorf("it asked for %v", f.Asked)
	}
}
