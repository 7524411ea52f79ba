package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestReportSumsUpByAccountUserAndPartition(t *testing.T) {
	picture := filepath.Join(t.TempDir(), "out.svg")
	text := rowel.Populated(t).Run(t, "report", "-S", "2026-11-30", "--plot", picture).OK(t)
	for _, want := range []string{
		"% of 100 CPUs\n",
		"USER  JOBS FAILED CPU-HOURS USED GPU-HOURS     WAIT  LONGEST\nalice    4      1      10.0  5.0       1.0 00:01:00 00:03:20\n",
		"  WAITED JOBID NAME  USER  PARTITION CPUS\n00:59:55 7     train alice main         8\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
	drawn, err := os.ReadFile(picture)
	if err != nil || xml.Unmarshal(drawn, new(struct{})) != nil {
		t.Errorf("the plot is no SVG: %v\n%s", err, drawn)
	}
}

func TestEventsAreLines(t *testing.T) {
	want := "2026-12-01T12:00:00 job        7            RUNNING     alice@main on n[1-2]\n" +
		"2026-12-01T12:00:00 node       n2           DRAINED     replacing the fan\n"
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "events").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestTopWithoutATerminalIsOnePage(t *testing.T) {
	text := rowel.Populated(t).Run(t, "top").OK(t)
	for _, want := range []string{"cluster prod  leader ctl-1\n", "] 4 of 128\n", "PARTITION RUNNING CPUS PENDING REASONS\nmain            1    8       4 Resources 4\n", "7     train alice main      R  1:00:05    8 n[1-2]\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
	if strings.Contains(text, "\x1b") {
		t.Error("it draws as on a terminal")
	}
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
