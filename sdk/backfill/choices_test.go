package backfill_test

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func emptiestGPU(c *sdk.Cycle, _, node uint32, gpu int) int64 { return int64(c.GPUs(node).Free[gpu]) }

func TestGPUScoreChoosesAmongTheGPUsWithRoom(t *testing.T) {
	c := sdktest.New().Nodes(1, 64, 0).Offer("gpu:3,shard:12", 0).Run(sdktest.Job{ID: 9, Gres: "shard:1"}, 0).Queue(
		sdktest.Job{ID: 1, Gres: "gpu:1"}, sdktest.Job{ID: 2, Gres: "shard:2"}, sdktest.Job{ID: 3, Gres: "shard:1", Count: 3},
		sdktest.Job{ID: 4},
	)
	sdktest.Propose(t, c, sdk.Policy{GPUScore: emptiestGPU}, "").
		Starts(1).StartsOnGPUs(1).StartsOnGPUs(2, 2).StartsOnGPUs(3, 0, 0, 2).Starts(4).StartsOnGPUs(4)
	sdktest.Propose(t, c, sdk.Policy{}, "").Starts(2).StartsOnGPUs(2)
}

func TestGPUScoreDoesNotDelayAReservation(t *testing.T) {
	c := sdktest.New().Nodes(1, 8, 0).Offer("gpu:2,shard:8", 0).
		Run(sdktest.Job{ID: 8, Gres: "shard:1"}, 0).Run(sdktest.Job{ID: 9, CPUs: 4, Limit: time.Hour}, 0).
		Queue(sdktest.Job{ID: 1, Gres: "gpu:1", CPUs: 4}, sdktest.Job{ID: 2, Gres: "shard:1"})
	sdktest.Propose(t, c, sdk.Policy{GPUScore: emptiestGPU}, "").Reserves(1, time.Hour, 0).StartsOnGPUs(2, 0)
}

func TestLicenseVictimScoreOrdersTheHoldersThatAJobMayPreempt(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).Queue(sdktest.Job{ID: 1, Tier: 1, LacksLicenses: true}, sdktest.Job{ID: 2, Tier: 1})
	for id, job := range []sdktest.Job{
		{Licenses: "lic:1", CPUs: 1, Priority: 1},
		{Licenses: "lic:1", CPUs: 1},
		{Licenses: "lic:1", CPUs: 1},
		{Licenses: "lic:1", CPUs: 2},
		{CPUs: 1},
		{Licenses: "lic:1", CPUs: 1, Tier: 1},
	} {
		job.ID, job.Preempt = uint64(10+id), abi.PreemptRequeue
		c.Run(job, 0, 1)
	}
	largest := func(c *sdk.Cycle, _, row uint32) int64 { return int64(c.Running.CPUs[row]) }
	sdktest.Propose(t, c, sdk.Policy{LicenseVictimScore: largest}, "").
		Starts(1).OrdersLicenseVictims(1, 13, 12, 11, 10).Starts(2).OrdersLicenseVictims(2)
	sdktest.Propose(t, c, sdk.Policy{}, "").Starts(1).OrdersLicenseVictims(1)
}
