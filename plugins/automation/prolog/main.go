// Prolog is an automation that runs the command "prolog" on the leader before each job's launch, like Slurm's
// PrologSlurmctld. If the command fails, the job is requeued, or cancelled if it cannot be.
package main

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

var automation = sdk.Automation{
	Info: sdk.Info{
		Name: "prolog", Version: "0.1.1",
		Description: "Runs a command on the leader before each job's launch.",
	},
	Inputs: []string{abi.InputJobStarts},
	Grants: []string{abi.GrantHoldStart, "action:requeue", "action:cancel", "command:prolog"},
	React:  react,
}

func init() { sdk.Register(automation) }

func main() {}

const failed = "the controller's prolog has failed"

func react(r *abi.AutomationRequest, answer *abi.AutomationAnswer) {
	for _, e := range r.Events {
		id, attempt, tagged := abi.ParseStartTag(e.Tag)
		switch {
		case e.Kind == abi.EventStarted && holdsNodes(e.Job):
			answer.Do(abi.Action{
				Kind: abi.ActionRun, Command: "prolog", Stdin: e.Job.JSON + "\n",
				Job: e.Job.ID, Attempt: e.Job.Attempt, Tag: abi.StartTag(e.Job.ID, e.Job.Attempt),
			})
		case !tagged:
		case e.Kind == abi.EventResult && e.ExitCode != 0: // with the tag, the launch also waits for a refusal
			answer.Do(abi.Action{Kind: abi.ActionRequeue, Job: id, Attempt: attempt, Tag: e.Tag, Reason: failed})
		case e.Kind == abi.EventRefused && holdsNodes(e.Job) && e.Job.Attempt == attempt:
			answer.Do(abi.Action{Kind: abi.ActionCancel, Job: id, Attempt: attempt, Reason: failed})
		}
	}
}

// holdsNodes reports whether a job, which may be nil, has started and is not ending.
func holdsNodes(job *abi.JobInfo) bool {
	return job != nil && (job.State == "RUNNING" || job.State == "SUSPENDED")
}
