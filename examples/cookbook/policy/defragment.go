package policy

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// Defragment makes room for a job by requeueing jobs submitted with --policy-hint movable=yes, if they fit on other
// nodes now. It assumes that they can run on any node. The partition needs preempt = "requeue" and preempt_peers = true.
var Defragment = sdk.Policy{
	Info:   sdk.Info{Name: "defragment", Version: "1.0.0"},
	Inputs: []string{abi.InputJobs, abi.InputRunning, abi.InputPeers},
	// Movable jobs go last, so that they do not return to the node that they have just left.
	Priority: func(c *sdk.Cycle, job uint32) int64 {
		if c.Hint(job, "movable") == "yes" {
			return int64(c.Jobs.Priority[job]) - 1<<32
		}
		return int64(c.Jobs.Priority[job])
	},
	PeerVictims: func(c *sdk.Cycle, job uint32, search backfill.VictimSearch) (nodes, victims []uint32) {
		if c.Hint(job, "movable") == "yes" || len(c.Plan().Victims) > 0 { // one move in a cycle
			return nil, nil
		}
		var movable []uint32
		for row, hints := range c.Running.Hints {
			if value, _ := c.Lookup(hints, "movable"); value == "yes" {
				movable = append(movable, uint32(row))
			}
		}
		backfill.SortBy(movable, func(row uint32) int64 { return -int64(c.Running.CPUs[row]) })
		if nodes, victims = search(movable); !fitElsewhere(c, victims, nodes) {
			return nil, nil
		}
		return nodes, victims
	},
}

// fitElsewhere reports whether each placement of the victims finds a different node, outside the taken ones.
func fitElsewhere(c *sdk.Cycle, victims, taken []uint32) bool {
	r := &c.Running
placements:
	for row, id := range r.Job {
		if !slices.ContainsFunc(victims, func(victim uint32) bool { return r.Job[victim] == id }) {
			continue
		}
		for n := range uint32(c.Nodes.Len()) {
			fits := c.Free.CPUs[n] >= r.CPUs[row] && c.Free.Memory[n] >= r.Memory[row] && c.Suits(n, r.Demand[row])
			if fits && !slices.Contains(taken, n) {
				taken = append(slices.Clip(taken), n)
				continue placements
			}
		}
		return false
	}
	return true
}
