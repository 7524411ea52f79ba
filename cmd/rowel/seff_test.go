package main

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

func TestSeffComparesUsageWithTheAllocation(t *testing.T) {
	f := rowel.Accounted(t)
	f.WantOutput(t, "seff 20", `Job ID: 20
Cluster: rowel
User/Group: alice/`+slurmfmt.GroupName(100)+`
State: CANCELLED (exit code 0)
Nodes: 2
Cores per node: 4
CPU Utilized: 02:00:00
CPU Efficiency: 24.97% of 08:00:40 core-walltime
Job Wall-clock time: 01:00:05
Memory Utilized: 1.00 GB
Memory Efficiency: 25.00% of 4.00 GB (2.00 GB/node)
`)
	for job, want := range map[string]string{
		"7": "WARNING: the job has not finished", "12_3": "Job ID: 13\nArray Job ID: 12_3\n", "12": "not available",
	} {
		if out := f.Run(t, "seff", job).OK(t); !strings.Contains(out, want) {
			t.Errorf("seff %s lacks %q:\n%s", job, want, out)
		}
	}
	f.Run(t, "seff", "99").Fails(t, 2, "Job not found.")
}
