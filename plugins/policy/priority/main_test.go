package main

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// queue holds jobs that differ in one factor each: 1 is the plain one.
func queue() *sdktest.Cluster {
	day := 24 * time.Hour
	return sdktest.New().Nodes(2, 8, 0).Queue(
		sdktest.Job{ID: 1, Priority: 1000},
		sdktest.Job{ID: 2, Priority: 1000, Waited: day},
		sdktest.Job{ID: 3, Priority: 1000, CPUs: 4},
		sdktest.Job{ID: 4, Priority: 1000, Limit: day},
		sdktest.Job{ID: 5, Priority: 1100},
	)
}

func TestPriorityOrdersByTheWeightedFactors(t *testing.T) {
	for config, want := range map[string][]uint64{
		`{}`:                         {2, 5, 1, 3, 4}, // 1/7 of 1000 is more than a nice of 100 less
		`{"weights":{"age":600}}`:    {5, 2, 1, 3, 4},
		`{"weights":{"age":0}}`:      {5, 1, 2, 3, 4},
		`{"weights":{"size":10000}}`: {3, 2, 5, 1, 4},
		`{"weights":{"size":10000},"favor":"small"}`:           {2, 5, 1, 4, 3},
		`{"weights":{"short":1000}}`:                           {4, 2, 5, 1, 3}, // no limit counts as the longest
		`{"weights":{"short":1000},"max_limit_seconds":86400}`: {2, 5, 1, 3, 4},
		`{"weights":{"age":1000},"max_age_seconds":86400000}`:  {5, 2, 1, 3, 4},
		`{"weights":{"age":0,"short":105},"backfill":"none"}`:  {5, 4, 1, 2, 3},
		`{"weights":{"age":1000000000,"size":1000000000}}`:     {3, 2, 5, 1, 4},
	} {
		if got := sdktest.Propose(t, queue(), policy, config).Started(); !slices.Equal(got, want) {
			t.Errorf("%s: jobs start in the order %v, want %v", config, got, want)
		}
	}
}

func TestPriorityLetsOthersFillGapsAsConfigured(t *testing.T) {
	c := sdktest.New().Nodes(2, 8, 0).
		Run(sdktest.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
		Queue(
			sdktest.Job{ID: 2, Waited: time.Hour, Nodes: 2, CPUs: 8, Limit: time.Hour},
			sdktest.Job{ID: 3, CPUs: 8, Limit: time.Hour},
		)
	sdktest.Propose(t, c, policy, `{}`).Reserves(2, time.Hour, 0, 1).Starts(3, 1)
	sdktest.Propose(t, c, policy, `{"backfill":"none"}`).Waits(3, abi.BecausePriority)
}
