package backfill_test

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

var allModes = []backfill.Mode{backfill.ModeEASY, backfill.ModeConservative, backfill.ModeStrict}

func with(o backfill.Options) sdk.Schedule { return func(c *sdk.Cycle) { backfill.Schedule(c, o) } }

func TestComponentsAreReservedForOneTime(t *testing.T) {
	cluster := sdktest.New().Nodes(3, 4, 0).
		Run(sdktest.Job{ID: 8, CPUs: 4, Limit: time.Hour}, 1).Run(sdktest.Job{ID: 9, CPUs: 4, Limit: 2 * time.Hour}, 2).
		Queue(sdktest.Job{ID: 1, Leader: 1, CPUs: 4, On: []int{0}, Limit: time.Hour},
			sdktest.Job{ID: 2, Leader: 1, Nodes: 2, CPUs: 4, Limit: time.Hour},
			sdktest.Job{ID: 3, CPUs: 4, Limit: 3 * time.Hour}, sdktest.Job{ID: 4, CPUs: 4, Limit: 2 * time.Hour})
	for _, mode := range allModes {
		result := sdktest.Schedule(t, cluster, with(backfill.Options{Mode: mode})).
			Reserves(1, 2*time.Hour, 0).Reserves(2, 2*time.Hour, 1, 2)
		want := []uint64{4}
		if mode == backfill.ModeStrict {
			want = nil
		}
		if got := result.Started(); !slices.Equal(got, want) {
			t.Errorf("mode %d started %v, want %v", mode, got, want)
		}
	}
}

func TestSmallComponentDoesNotAdvanceItsJob(t *testing.T) {
	cluster := sdktest.New().Nodes(2, 4, 0).Queue(sdktest.Job{ID: 1, Leader: 1, Priority: 9},
		sdktest.Job{ID: 2, Leader: 1, CPUs: 4, Priority: 1}, sdktest.Job{ID: 3, Nodes: 2, CPUs: 4, Priority: 5})
	sdktest.Schedule(t, cluster, backfill.EASY).Starts(3, 0, 1).Waits(1, abi.BecauseResources)
}

func TestComponentsShareLimitsAndDeferrals(t *testing.T) {
	takes := map[string]uint64{"cpus": 2}
	cluster := sdktest.New().Nodes(2, 4, 0).Limit("cpus", 3).
		Queue(sdktest.Job{ID: 1, Leader: 1, Takes: takes}, sdktest.Job{ID: 2, Leader: 1, Takes: takes})
	sdktest.Schedule(t, cluster, backfill.EASY).Waits(1, abi.BecauseLimit).Waits(2, abi.BecauseLimit)
	second := func(_ *sdk.Cycle, job uint32) string { return []string{"", "until 18:00"}[job] }
	sdktest.Schedule(t, cluster, with(backfill.Options{Defer: second})).Defers(1, "until 18:00").Defers(2, "until 18:00")
}

func TestSelectLeavesOtherComponentsTheirNodes(t *testing.T) {
	lowest := func(c *sdk.Cycle, job uint32, from *backfill.Candidates) backfill.Selection {
		nodes := from.Nodes()
		for i := range len(nodes) - 1 {
			if nodes[i]+1 == nodes[i+1] {
				return backfill.Selection{Nodes: nodes[i : i+2]}
			}
		}
		return backfill.Selection{}
	}
	cluster := sdktest.New().Nodes(5, 4, 0).Run(sdktest.Job{ID: 9, CPUs: 4}, 2).
		Queue(sdktest.Job{ID: 1, Leader: 1, Nodes: 2}, sdktest.Job{ID: 2, Leader: 1, On: []int{0}})
	sdktest.Schedule(t, cluster, with(backfill.Options{Select: lowest})).Starts(1, 3, 4).Starts(2, 0)
}

func TestComponentsPreemptOneVictimOnce(t *testing.T) {
	cluster := sdktest.New().Nodes(3, 4, 0).Run(sdktest.Job{ID: 9, CPUs: 4, Preempt: abi.PreemptRequeue}, 0, 1)
	for id := range uint64(3) {
		cluster.Queue(sdktest.Job{ID: 1 + id, Leader: 1, CPUs: 4, Tier: 1})
	}
	sdktest.Schedule(t, cluster, backfill.EASY).Preempts(1, nil, 2).Preempts(2, []uint64{9}, 0).Preempts(3, nil, 1)
}

// By Hall's theorem, the components have different nodes exactly if every subset of them has enough together.
func TestComponentsStartWheneverTheyHaveDifferentNodes(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		cluster, sets, counts := sdktest.New().Nodes(7, 4, 0), make([]uint, 2+random.IntN(3)), []int{}
		for i := range sets {
			sets[i], counts = 1+random.UintN(127), append(counts, 1+random.IntN(2))
			on := slices.DeleteFunc([]int{0, 1, 2, 3, 4, 5, 6}, func(n int) bool { return sets[i]>>n&1 == 0 })
			cluster.Queue(sdktest.Job{ID: uint64(1 + i), Leader: 1, Nodes: uint32(counts[i]), On: on})
		}
		possible := true
		for subset := range 1 << len(sets) {
			all, needed := uint(0), 0
			for i := range sets {
				if subset>>i&1 == 1 {
					all, needed = all|sets[i], needed+counts[i]
				}
			}
			possible = possible && bits.OnesCount(all) >= needed
		}
		started := sdktest.Schedule(t, cluster, with(backfill.Options{Mode: allModes[seed%3]})).Started()
		if possible != (len(started) == len(sets)) {
			t.Fatalf("seed %d: sets %07b with counts %v: started %v", seed, sets, counts, started)
		}
	}
}
