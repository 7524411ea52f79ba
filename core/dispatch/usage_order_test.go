package dispatch

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestUsageReportsAreGroupedByJobInTheirOrder(t *testing.T) {
	var batch []queuedReport
	for _, node := range []string{"b", "a"} {
		for _, job := range []core.JobID{2, 1} {
			report := core.JobReport{Job: job}
			batch = append(batch, queuedReport{report: report, from: &session{node: node}, kind: taskUsage},
				queuedReport{report: report, node: node, kind: nodeCleared})
		}
	}
	command := commandOf(batch).(core.ReportUsage)
	want := []core.NodeUsage{{Job: 1, Node: "b"}, {Job: 1, Node: "a"}, {Job: 2, Node: "b"}, {Job: 2, Node: "a"}}
	if !slices.Equal(command.Nodes, want) || !slices.Equal(command.Cleared, want) {
		t.Errorf("got %+v, want both lists to be %+v", command, want)
	}
}
