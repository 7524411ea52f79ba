// Mover is an automation that tries once to move each pending job to the partition spill. It takes any refusal as final.
package main

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func init() {
	sdk.Register(sdk.Automation{
		Info:   sdk.Info{Name: "mover", Version: "0.1.0"},
		Inputs: []string{abi.InputPending},
		Grants: []string{"action:annotate", "action:update"},
		React:  react,
	})
}

func main() {}

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	for _, job := range r.Pending {
		if !slices.Contains(job.Hints, "mover.tried=1") {
			answer.Do(abi.Action{Kind: abi.ActionAnnotate, Job: job.ID, Key: "tried", Value: "1", Reason: "test"})
			answer.Do(abi.Action{Kind: abi.ActionUpdate, Job: job.ID, Set: &abi.Amendment{Partition: new("spill")}, Reason: "test"})
		}
	}
	answer.Wake(r.Now + 1000)
}
