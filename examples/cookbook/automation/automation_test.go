package automation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestMoreMemoryDoublesTheRequestTwice(t *testing.T) {
	r := sdktest.Automate(t, MoreMemory, "")
	ending := func(state string, attempt uint32) abi.Event {
		return abi.Event{Kind: abi.EventEnding, Job: &abi.JobInfo{
			ID: 7, Attempt: attempt, State: state, Nodes: []string{"n1", "n2"}, MemoryMiB: 2000, Request: &abi.Submission{},
		}}
	}
	r.Send(ending("OUT_OF_MEMORY", 2)).Does(
		abi.Action{Kind: abi.ActionRequeue, Job: 7, Attempt: 2},
		abi.Action{Kind: abi.ActionUpdate, Job: 7, Set: &abi.Amendment{MemoryMiB: new(uint64(2000))}, WithPrevious: true},
	)
	largest := ending("OUT_OF_MEMORY", 1)
	largest.Job.MemoryMiB = 2 * maxMemoryMiB
	r.Send(ending("OUT_OF_MEMORY", 3), ending("FAILED", 1), largest).DoesNothing()
}

func TestOverflowMovesJobsThatHaveWaited(t *testing.T) {
	r := sdktest.Automate(t, Overflow, "")
	r.Pending = []abi.JobInfo{
		{ID: 1, Partition: "main", Reason: "Resources", Submitted: r.Now, Request: &abi.Submission{}},
		{ID: 2, Partition: "main", Reason: "Dependency", Submitted: r.Now, Request: &abi.Submission{}},
		{ID: 3, Partition: "main", Reason: "Priority", Submitted: r.Now, Request: &abi.Submission{NodeList: "n1"}},
	}
	r.Timer().DoesNothing()
	r.Advance(30*time.Minute).Does(
		abi.Action{Kind: abi.ActionAnnotate, Job: 1, Key: "tried", Value: "1"},
		abi.Action{Kind: abi.ActionUpdate, Job: 1, Set: &abi.Amendment{Partition: new("cloud")}},
	)
}
