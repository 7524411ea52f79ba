// Epilog is an automation that runs the command "epilog" on the leader after each attempt of a job, like Slurm's
// EpilogSlurmctld.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "epilog", Version: "0.1.1",
		Description: "Runs a command on the leader after each attempt of a job.",
	},
	Inputs: []string{abi.InputJobEnds},
	Grants: []string{"command:epilog"},
	React:  react,
}

func init() { sdk.Register(automation) }

func main() {}

// lateResult is the reason of an attempt's second end, when its node has returned with its result.
const lateResult = "late_result"

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	for _, e := range r.Events {
		ended := e.Kind == abi.EventEnded || e.Kind == abi.EventRequeued
		if ended && len(e.Job.Nodes) > 0 && e.Reason != lateResult {
			answer.Do(abi.Action{Kind: abi.ActionRun, Command: "epilog", Stdin: e.Job.JSON + "\n", Job: e.Job.ID})
		}
	}
}
