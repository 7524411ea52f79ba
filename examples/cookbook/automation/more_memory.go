package automation

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxMemoryMiB is the memory of the largest node. A job that asked for more would wait for ever.
const maxMemoryMiB = 256 << 10

// MoreMemory starts a job that has run out of memory again with twice as much, up to its third attempt. Its end is held
// open meanwhile, so dependent jobs and workflow tools never see the failure.
var MoreMemory = sdk.Automation{
	Info:   sdk.Info{Name: "more-memory", Version: "0.1.0"},
	Inputs: []string{abi.InputRequests},
	Grants: []string{"action:hold_end", "action:requeue", "action:update"},
	React: func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		for _, e := range r.Events {
			job := e.Job
			if e.Kind != abi.EventEnding || job.State != "OUT_OF_MEMORY" || job.Attempt >= 3 || job.Request.NoRequeue {
				continue
			}
			had := job.MemoryMiB / uint64(len(job.Nodes))
			perNode := min(2*had, maxMemoryMiB)
			if perNode <= had {
				continue
			}
			reason := "out of memory; trying again with " + strconv.FormatUint(perNode, 10) + " MiB"
			answer.Do(abi.Action{Kind: abi.ActionRequeue, Job: job.ID, Attempt: job.Attempt, Reason: reason})
			answer.Do(abi.Action{
				Kind: abi.ActionUpdate, Job: job.ID, Set: &abi.Amendment{MemoryMiB: &perNode}, Reason: reason, WithPrevious: true,
			})
		}
	},
}
