package main

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func copies(count int, node abi.NodeInfo) (nodes []abi.NodeInfo) {
	for i := range count {
		node.Name = fmt.Sprint("c", i)
		nodes = append(nodes, node)
	}
	return nodes
}

// take applies the power steps of a reaction to the runner's nodes, and counts the nodes that a command gets.
func take(run *sdktest.Runner, reaction *sdktest.Reaction, command string) (count int) {
	for _, action := range reaction.Actions {
		for i := range run.Nodes {
			if n := &run.Nodes[i]; action.Command == command && slices.Contains(action.Nodes, n.Name) {
				n.Power, n.PowerSince, n.CommandPending = action.Power, run.Now, true
				count++
			}
		}
	}
	return count
}

func TestRatesSpreadStepsOverTime(t *testing.T) {
	off, idle := abi.NodeInfo{Power: abi.PoweredDown, Wanted: true}, abi.NodeInfo{IdleSince: 1}
	for _, test := range []struct {
		config, command string
		node            abi.NodeInfo
		want            map[int]int // nodes by second
	}{
		{config: `{}`, command: "resume", node: off, want: map[int]int{0: 25}},
		{config: `{"suspend_per_minute": 1}`, command: "resume", node: off, want: map[int]int{0: 25}},
		{config: `{"resume_per_minute": 60}`, command: "resume", node: off, want: map[int]int{0: 10, 10: 10, 15: 5}},
		{config: `{"suspend_per_minute": 2}`, command: "suspend", node: idle, want: map[int]int{0: 1, 30: 1, 60: 1}},
	} {
		run := sdktest.Automate(t, automation, test.config)
		run.Nodes = copies(25, test.node)
		got := map[int]int{0: take(run, run.Timer(), test.command)}
		for second := 1; second <= 60; second++ {
			if count := take(run, run.Advance(time.Second), test.command); count > 0 {
				got[second] = count
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(test.want) {
			t.Errorf("with %s, %s gets %v, want %v", test.config, test.command, got, test.want)
		}
	}
}

func TestRateSurvivesAClockThatIsSetBack(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"resume_per_minute": 6}`)
	run.Nodes = copies(2, abi.NodeInfo{Power: abi.PoweredDown, Wanted: true})
	take(run, run.Timer(), "resume")
	run.Now -= time.Hour.Milliseconds()
	if count := take(run, run.Timer(), "resume") + take(run, run.Advance(10*time.Second), "resume"); count != 1 {
		t.Errorf("%d nodes are resumed within 10 s, want 1", count)
	}
}

func TestWantedNodeStaysUpWhileTheRateDelaysOthers(t *testing.T) {
	run := sdktest.Automate(t, automation, `{"resume_per_minute": 1, "idle_seconds": 1}`)
	run.Nodes = append(copies(3, abi.NodeInfo{Power: abi.PoweredDown, Wanted: true}), abi.NodeInfo{Name: "up", Wanted: true, IdleSince: 1})
	if take(run, run.Timer(), "suspend") > 0 {
		t.Error("it suspends a node whose job waits for others")
	}
	run.Nodes = run.Nodes[3:]
	if take(run, run.Timer(), "suspend") != 1 {
		t.Error("the node stays up although no other is awaited")
	}
}
