package scheduler

import (
	"context"
	"fmt"

	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/gate"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// imexRule returns the rule that keeps jobs off the nodes on which every IMEX channel is in use, if there are any.
func imexRule(view *state.View) []gate.Gate {
	var free uint32
	var full []string
	for node := range view.IMEXNodes() {
		if free == 0 {
			free = cluster.IMEXChannelsOf(view.Allocated(), view.Node).LowestFree()
		}
		if node.IMEXChannels <= free {
			full = append(full, node.Name)
		}
	}
	if full == nil {
		return nil
	}
	reason := fmt.Sprintf("no IMEX channel is free: running jobs have channels 1 to %d", free-1)
	call := func(_ context.Context, r *abi.GateRequest) (answer abi.GateAnswer, _ error) {
		jobs := make([]uint64, len(r.Jobs))
		for i, job := range r.Jobs {
			jobs[i] = job.ID
		}
		answer.Exclude(full, reason, jobs...)
		return answer, nil
	}
	// The name has a space, so it is no plugin's.
	edition := uint64(free)<<32 | uint64(len(full))
	return []gate.Gate{{Name: "IMEX channels", Edition: [2]uint64{0, edition}, Call: call}}
}
