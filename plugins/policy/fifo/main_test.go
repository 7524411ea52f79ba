package main

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestFifoStartsInOrderOfSubmission(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).Queue(
		sdktest.Job{ID: 1, Priority: 9, Waited: time.Minute},
		sdktest.Job{ID: 3, Waited: time.Hour},
		sdktest.Job{ID: 2, Waited: time.Hour},
	)
	if got := sdktest.Propose(t, c, policy, `{}`).Started(); !slices.Equal(got, []uint64{2, 3, 1}) {
		t.Errorf("jobs start in the order %v, want [2 3 1]", got)
	}
}

func TestFifoLetsNobodyOvertakeOnSharedNodes(t *testing.T) {
	c := sdktest.New().Nodes(4, 8, 0).
		Run(sdktest.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
		Queue(
			sdktest.Job{ID: 2, Waited: 9 * time.Hour, CPUs: 9}, // never fits, and holds nobody up
			sdktest.Job{ID: 3, Waited: 8 * time.Hour, Nodes: 2, CPUs: 8, On: []int{0, 1}},
			sdktest.Job{ID: 4, Waited: 7 * time.Hour, On: []int{1, 2}, Limit: time.Minute},
			sdktest.Job{ID: 5, Waited: 6 * time.Hour, On: []int{2, 3}}, // behind job 4, which waits
			sdktest.Job{ID: 6, Waited: 5 * time.Hour, On: []int{3}},
		)
	sdktest.Propose(t, c, policy, `{}`).
		Waits(2, abi.BecauseResources).Reserves(3, time.Hour, 0, 1).
		Waits(4, abi.BecausePriority).Waits(5, abi.BecausePriority).Waits(6, abi.BecausePriority)
}

func TestFifoLeavesOtherNodesAlone(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).
		Run(sdktest.Job{ID: 1, CPUs: 8}, 0).
		Queue(
			sdktest.Job{ID: 2, Waited: 2 * time.Hour, On: []int{0}},
			sdktest.Job{ID: 3, Waited: time.Hour, On: []int{1}},
		)
	sdktest.Propose(t, c, policy, `{}`).Waits(2, abi.BecauseResources).Starts(3, 1)
}

func TestFifoPlacesAsConfigured(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).Nodes(1, 4, 0).Queue(sdktest.Job{ID: 1})
	sdktest.Propose(t, c, policy, `{"placement":"worst-fit"}`).Starts(1, 0)
	sdktest.Propose(t, c, policy, `{}`).Starts(1, 1)
}
