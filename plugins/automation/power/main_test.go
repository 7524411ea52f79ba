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

func TestNodesOfAnExcludedPartitionStayUp(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"partition_idle_seconds": {"a": 1, "b": 1}, "exclude_partitions": ["b"]}`)
	run.Nodes = []abi.NodeInfo{{Name: "c1", Partitions: []string{"a"}, IdleSince: 1}, {Name: "c2", Partitions: []string{"a", "b"}, IdleSince: 1}}
	if take(run, run.Timer(), "suspend"); run.Nodes[0].Power != abi.PoweringDown || run.Nodes[1].Power != "" {
		t.Errorf("the nodes are %+v", run.Nodes)
	}
}

func TestJobOfAPartitionOrdersItsNodesDown(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"power_down_on_idle": ["once"]}`)
	run.Send(
		abi.Event{Kind: abi.EventSubmitted, Job: &abi.JobInfo{ID: 1, Partition: "once"}},
		abi.Event{Kind: abi.EventStarted, Job: &abi.JobInfo{ID: 1, Partition: "once", Nodes: []string{"c1", "c2"}}},
		abi.Event{Kind: abi.EventStarted, Job: &abi.JobInfo{ID: 2, Partition: "main", Nodes: []string{"c3"}}},
	).Does(abi.Action{Kind: abi.ActionPower, Power: abi.PowerDown, Nodes: []string{"c1", "c2"}})
}
