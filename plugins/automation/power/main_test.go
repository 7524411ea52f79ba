package main

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestOnlyIdleNodesThatAreNotExcludedPowerDown(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"idle_seconds": 60, "exclude_nodes": ["c[1-2]"]}`)
	long := run.Now - 61_000
	run.Nodes = []abi.NodeInfo{
		{Name: "c1", IdleSince: long},
		{Name: "c2", IdleSince: long},
		{Name: "c3", IdleSince: long},
		{Name: "c4", IdleSince: run.Now},
		{Name: "c5", Jobs: []uint64{7}},
	}
	var suspended []string
	for _, action := range run.Timer().Actions {
		if action.Command == "suspend" {
			suspended = append(suspended, action.Nodes...)
		}
	}
	if !slices.Equal(suspended, []string{"c3"}) {
		t.Errorf("it suspends %v, want c3", suspended)
	}
}
