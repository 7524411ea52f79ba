package parts_test

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestFairEqualizesDominantShares(t *testing.T) {
	c := sdktest.New().Nodes(1, 9, 18).Queue(
		job{ID: 1, User: "ada", CPUs: 1, Memory: 4, Count: 9}, job{ID: 2, User: "bob", CPUs: 3, Memory: 1, Count: 9})
	wantStarts(t, propose(t, c, fair.Part(), `{}`), 1, 1, 1, 2, 2)

	c = sdktest.New().Nodes(1, 5, 0).Offer("gpu:2", 0).
		Run(job{ID: 8, User: "ada", Gres: "gpu:2"}, 0).Run(job{ID: 9, User: "bob", CPUs: 3}, 0).
		Queue(job{ID: 1, User: "ada"}, job{ID: 2, User: "bob"})
	wantStarts(t, propose(t, c, fair.Part(), `{}`), 2)
}

func TestFairFollowsTheAccountTree(t *testing.T) {
	c := sdktest.New().Nodes(1, 6, 0).Account("lab", "", 1).Account("a", "lab", 1).Account("b", "", 2).Queue(
		job{ID: 1, User: "ada", Account: "a", Count: 9}, job{ID: 2, User: "bob", Account: "lab", Count: 9},
		job{ID: 3, User: "eve", Account: "b", Count: 9})
	wantStarts(t, propose(t, c, fair.Part(), `{}`), 1, 2, 3, 3, 3, 3)
	wantStarts(t, propose(t, c, fair.Part(), `{"by": "user"}`), 1, 1, 2, 2, 3, 3)
	wantStarts(t, propose(t, c, fair.Part(), `{"accounts": {"lab": {"weight": 4}}}`), 1, 1, 2, 2, 3, 3)
	wantStarts(t, propose(t, c, fair.Part(), `{"users": {"bob": {"quota": {"cpus": 5}}}}`), 2, 2, 2, 2, 2, 3)
	r := propose(t, c, fair.Part(), `{"accounts": {"lab": {"max": {"cpus": 1}}}}`)
	wantStarts(t, r, 1, 3, 3, 3, 3, 3)
	if !slices.Equal(r.Plan.Reasons, []string{"account lab would exceed its maximum of 1 CPUs"}) {
		t.Errorf("got the reasons %q", r.Plan.Reasons)
	}
}

const quotas = `"accounts": {"a": {"quota": {"gpus": 2}}, "b": {"quota": {"gpus": 3}}}`

func gpuJob(id uint64, account, gpus string) job {
	return job{ID: id, Account: account, Gres: "gpu:" + gpus, Peers: 1, Elapsed: time.Duration(10-id) * time.Minute}
}

// borrowed has four GPUs on two nodes, all in use by account a. The newest jobs are on different nodes.
func borrowed() *sdktest.Cluster {
	c := sdktest.New().Nodes(2, 8, 0).Offer("gpu:2", 0, 1)
	for i := range 4 {
		c.Run(gpuJob(uint64(i+1), "a", "1"), i%2)
	}
	return c
}

func TestFairReclaimsOnlyWhatIsBorrowed(t *testing.T) {
	c := borrowed().Queue(gpuJob(5, "b", "1"), gpuJob(6, "b", "1"), gpuJob(7, "b", "1"), gpuJob(8, "a", "1"))
	r := propose(t, c, fair.Part(), "{"+quotas+"}").Preempts(5, []uint64{4}, 1).Preempts(6, []uint64{3}, 0)
	if len(r.Plan.Victims) != 2 {
		t.Errorf("%d victims, want 2", len(r.Plan.Victims))
	}
	for _, config := range []string{`{}`, `{"reclaim": false, ` + quotas + "}", `{"min_run_seconds": 3600, ` + quotas + "}"} {
		if r := propose(t, c, fair.Part(), config); len(r.Plan.Victims) > 0 {
			t.Errorf("%s: jobs are preempted", config)
		}
	}
	propose(t, borrowed().Queue(gpuJob(5, "b", "2")), fair.Part(), "{"+quotas+"}").Preempts(5, []uint64{2, 4}, 1)
}

func TestFairWaitsForEndingVictims(t *testing.T) {
	ending := gpuJob(1, "c", "1")
	ending.Ending, ending.Limit = true, time.Second
	c := sdktest.New().Nodes(1, 8, 0).Offer("gpu:3", 0).Run(ending, 0).Run(gpuJob(2, "c", "1"), 0).
		Queue(gpuJob(3, "c", "1"), gpuJob(4, "b", "2"))
	propose(t, c, fair.Part(), "{"+quotas+"}").Reserves(4, time.Second, 0).Waits(3, abi.BecauseResources)
}

func TestFairReclaimsWithinOneBlock(t *testing.T) {
	c := sdktest.New().Nodes(4, 8, 0).Offer("gpu:1", 0, 1, 2, 3).Label("rack", "x", 0, 2).Label("rack", "y", 1, 3)
	for n := range 4 {
		c.Run(gpuJob(uint64(n+1), "a", "1"), n)
	}
	wide := gpuJob(5, "b", "1")
	wide.Nodes = 2
	propose(t, c.Queue(wide), fair.Part(), `{"topology": {"mode": "block"}, `+quotas+"}").Preempts(5, []uint64{2, 4}, 1, 3)
}

func TestFairCountsShardsAsPartsOfAGPU(t *testing.T) {
	cluster := func() *sdktest.Cluster {
		return sdktest.New().Nodes(1, 64, 0).Offer("gpu:a100:2,shard:6", 0).Run(job{ID: 9, User: "ada", Gres: "shard:1"}, 0).
			Queue(job{ID: 1, User: "ada", Gres: "shard:1", Count: 9})
	}
	r := propose(t, cluster(), fair.Part(), `{"users": {"ada": {"max": {"gpus": 1}}}}`)
	wantStarts(t, r, 1, 1)
	if !slices.Equal(r.Plan.Reasons, []string{"user ada would exceed its maximum of 1 GPUs"}) {
		t.Errorf("got the reasons %q", r.Plan.Reasons)
	}
	c := cluster().Run(job{ID: 8, User: "bob", Gres: "gpu:1"}, 0).Queue(job{ID: 2, User: "bob", Gres: "shard:1", Priority: 9})
	wantStarts(t, propose(t, c, fair.Part(), `{}`), 1, 1)
}
