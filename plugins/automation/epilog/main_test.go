package main

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestItRunsOnceForEachAttemptThatHadNodes(t *testing.T) {
	nodes := []string{"n1"}
	reaction := sdktest.Automate(t, automation, "").Send(
		abi.Event{Kind: abi.EventEnded, Job: &abi.JobInfo{ID: 1, Nodes: nodes}},
		abi.Event{Kind: abi.EventRequeued, Job: &abi.JobInfo{ID: 2, Nodes: nodes}},
		abi.Event{Kind: abi.EventEnded, Job: &abi.JobInfo{ID: 3}},
		abi.Event{Kind: abi.EventEnded, Job: &abi.JobInfo{ID: 4, Nodes: nodes}, Reason: lateResult},
	)
	var jobs []uint64
	for _, action := range reaction.Actions {
		jobs = append(jobs, action.Job)
	}
	if !slices.Equal(jobs, []uint64{1, 2}) {
		t.Errorf("it runs for the jobs %v, want 1 and 2", jobs)
	}
}
