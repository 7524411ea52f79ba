package jobcmd_test

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"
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
