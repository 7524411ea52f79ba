package main

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestJobsWithGPUsLeaveWholeNodesToLargeOnes(t *testing.T) {
	c := sdktest.New().Nodes(3, 64, 0).Offer("gpu:a100:4", 0, 1, 2).
		Run(sdktest.Job{ID: 1, CPUs: 32, Gres: "gpu:1"}, 0). // best fit
		Run(sdktest.Job{ID: 2, CPUs: 1, Gres: "gpu:2"}, 1).
		Queue(
			sdktest.Job{ID: 3, Priority: 9, Gres: "gpu:1"},
			sdktest.Job{ID: 4, Priority: 8, Gres: "gpu:a100:1"},
			sdktest.Job{ID: 5, Priority: 7, Gres: "gpu:3"},
			sdktest.Job{ID: 6, Priority: 6, Gres: "gpu:4"},
		)
	sdktest.Propose(t, c, policy, `{}`).Starts(3, 1).Starts(4, 1).Starts(5, 0).Starts(6, 2)
}

func TestJobsWithoutGPUsKeepOffThem(t *testing.T) {
	c := sdktest.New().Nodes(3, 8, 0).Nodes(1, 64, 0).Offer("gpu:4", 0, 1).Offer("nic:1", 2).
		Run(sdktest.Job{ID: 1, Gres: "gpu:4"}, 1).
		Queue(
			sdktest.Job{ID: 2, Priority: 9, CPUs: 8},
			sdktest.Job{ID: 3, Priority: 8, CPUs: 64},
			sdktest.Job{ID: 4, Priority: 7, CPUs: 7}, // beside GPUs that are taken
			sdktest.Job{ID: 5, Priority: 6, CPUs: 8}, // rather there than not at all
		)
	sdktest.Propose(t, c, policy, `{}`).Starts(2, 2).Starts(3, 3).Starts(4, 1).Starts(5, 0)
}

func TestAnotherResourceCanBeTheScarceOne(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).Offer("gpu:4", 1).Offer("fpga:1", 0).Queue(sdktest.Job{ID: 1})
	sdktest.Propose(t, c, policy, `{}`).Starts(1, 0)
	sdktest.Propose(t, c, policy, `{"gres":"fpga"}`).Starts(1, 1)
}

func TestGapsAreFilledAsConfigured(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).Offer("gpu:4", 0, 1).
		Run(sdktest.Job{ID: 1, Gres: "gpu:4", Limit: time.Hour}, 0).
		Queue(
			sdktest.Job{ID: 2, Priority: 9, Nodes: 2, Gres: "gpu:4", Limit: time.Hour},
			sdktest.Job{ID: 3, Gres: "gpu:1", Limit: time.Hour},
		)
	sdktest.Propose(t, c, policy, `{}`).Reserves(2, time.Hour, 0, 1).Starts(3, 1)
	sdktest.Propose(t, c, policy, `{"backfill":"none"}`).Waits(3, abi.BecausePriority)
}

func TestShardsLeaveRemaindersThatJobsCanUse(t *testing.T) {
	c := sdktest.New().Nodes(2, 64, 0).Offer("gpu:1,shard:10", 0, 1).
		Run(sdktest.Job{ID: 1, Gres: "shard:5"}, 0). // best fit, which would strand two shards
		Run(sdktest.Job{ID: 2, Gres: "shard:2"}, 1).
		Queue(sdktest.Job{ID: 3, Priority: 9, Gres: "shard:3"}, sdktest.Job{ID: 4, Gres: "shard:5"}, sdktest.Job{ID: 5, Gres: "shard:5"})
	sdktest.Propose(t, c, policy, `{}`).Starts(3, 1).Starts(4, 1).Starts(5, 0)
}

func TestCPUJobsDoNotStrandGPUs(t *testing.T) {
	c := sdktest.New().Nodes(1, 16, 0).Nodes(1, 64, 0).Offer("gpu:2,shard:4", 0).Offer("gpu:2", 1).
		Run(sdktest.Job{ID: 1, CPUs: 8, Gres: "gpu:1"}, 0).Queue(sdktest.Job{ID: 2, CPUs: 8})
	sdktest.Propose(t, c, policy, `{}`).Starts(2, 1)
}

func TestJobsBeyondTheScoreLimitStillStart(t *testing.T) {
	c := sdktest.New().Nodes(200, 8, 0).Queue(sdktest.Job{ID: 1, Gres: "shard:2", Count: 900})
	for n := range 200 {
		c.Offer("gpu:2,shard:10", n)
	}
	if got := len(sdktest.Propose(t, c, policy, `{}`).Started()); got != 800 {
		t.Errorf("started %d jobs, want two on each of 400 GPUs", got)
	}
}
