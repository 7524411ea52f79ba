package automation

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Overflow moves jobs that have waited for nodes of the partition main for 30 minutes to the partition cloud. It leaves
// those that name nodes or a reservation, and tries each job once.
var Overflow = sdk.Automation{
	Info:   sdk.Info{Name: "overflow", Version: "0.1.0"},
	Inputs: []string{abi.InputPending, abi.InputRequests},
	Grants: []string{"action:annotate", "action:update"},
	React: func(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
		const minute, reason = 60_000, "it has waited for 30 minutes"
		for _, job := range r.Pending {
			waits := job.Partition == "main" && (job.Reason == "Resources" || job.Reason == "Priority")
			movable := job.Request.NodeList == "" && job.Request.Reservation == "" && !slices.Contains(job.Hints, "overflow.tried=1")
			if waits && movable && r.Now-job.Submitted >= 30*minute && len(answer.Actions) < abi.MaxActions {
				answer.Do(abi.Action{Kind: abi.ActionAnnotate, Job: job.ID, Key: "tried", Value: "1", Reason: reason})
				answer.Do(abi.Action{Kind: abi.ActionUpdate, Job: job.ID, Set: &abi.Amendment{Partition: new("cloud")}, Reason: reason})
			}
		}
		answer.Wake(r.Now + minute)
	},
}
