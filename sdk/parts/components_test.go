package parts_test

import (
	"testing"

	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/parts/topology"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestFairCountsAllComponents(t *testing.T) {
	c := sdktest.New().Nodes(2, 4, 0).Queue(
		job{ID: 1, Leader: 1, User: "ada", CPUs: 3}, job{ID: 2, Leader: 1, User: "ada"}, job{ID: 3, User: "ada"})
	wantStarts(t, propose(t, c, fair.Part(), `{"users": {"ada": {"max": {"cpus": 3}}}}`), 3)
	wantStarts(t, propose(t, c, fair.Part(), `{"users": {"ada": {"max": {"cpus": 4}}}}`), 1, 2)
}

func TestFairReclaimsForAllComponents(t *testing.T) {
	first, second, server := gpuJob(5, "b", "1"), gpuJob(6, "b", "1"), job{ID: 6, Leader: 5, Account: "b", Peers: 1}
	first.Leader, second.Leader = 5, 5
	propose(t, borrowed().Queue(first, second), fair.Part(), "{"+quotas+"}").Preempts(5, []uint64{3}, 0).Preempts(6, []uint64{4}, 1)
	propose(t, borrowed().Queue(first, server), fair.Part(), "{"+quotas+"}").Preempts(5, []uint64{4}, 1).Preempts(6, nil, 0)

	second.Gres = "gpu:2" // account a would keep less than its quota
	if r := propose(t, borrowed().Queue(first, second), fair.Part(), "{"+quotas+"}"); len(r.Plan.Victims) > 0 {
		t.Errorf("%d jobs are preempted", len(r.Plan.Victims))
	}
}

func TestComponentsFindTheirBlocksInAnyOrder(t *testing.T) {
	c := sdktest.New().Nodes(7, 1, 0).Label("rack", "a", 0, 1, 2, 3).Label("rack", "b", 4, 5, 6).
		Queue(job{ID: 1, Leader: 1, Nodes: 2}, job{ID: 2, Leader: 1, Nodes: 3}, job{ID: 3, Leader: 1, Nodes: 2})
	propose(t, c, topology.Part(), `{"mode": "block"}`).Starts(2, 4, 5, 6)
}
