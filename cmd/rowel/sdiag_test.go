package main

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestSdiagHasTheLinesThatExportersParse(t *testing.T) {
	f := rowel.Populated(t)
	f.Run(t, "sdiag").Fails(t, core.ExitFailure, "upgrade it")
	f.ClusterStatus.Statistics = &wire.ControllerStatistics{
		Threads: 9, HistoryLag: 4, JobsEnded: map[string]uint64{"COMPLETED": 5, "FAILED": 1, "NODE_FAIL": 2},
		Cycles: 2880, LastCycleMicroseconds: 70, TotalCycleMicroseconds: 288_000,
		Calls: []*wire.CallStatistics{
			{Method: "JobService/Get", Count: 2, TotalMicroseconds: 900}, {Method: "JobService/List", Count: 5},
		},
	}
	out := f.Run(t, "sdiag").OK(t)
	for _, want := range []string{
		"\nServer thread count:  9\nAgent queue size:     0\n", "\nDBD Agent queue size: 4\n",
		"\nJobs completed: 6\nJobs canceled:  0\nJobs failed:    2\n", "\nJobs pending:   2\n",
		"\n\tLast cycle:   70\n", "\n\tMean cycle:   100\n", "\n\tCycles per minute: 2\n", "\n\tDepth Mean: 0\n",
		"total_time:0\n\tJobService_Get                          (    0) count:2      ave_time:450    total_time:900\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("sdiag lacks %q:\n%s", want, out)
		}
	}
	f.WantJSON(t, "sdiag -t --json", map[string]any{
		"statistics.schedule_cycle_mean": 100.0, "statistics.req_time.number": float64(clitest.Now.Unix()),
		"statistics.rpcs_by_message_type.0.count": 2.0,
	})
}
