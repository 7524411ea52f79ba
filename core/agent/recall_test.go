package agent

import (
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestCancellationIsRecalledWithItsResult(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 1)
	s.launch(job, script("echo $$ >pid; exec sleep 300"))
	pidIn(t, job.Spec.WorkDir+"/pid")
	order := &wire.Terminate{Job: 1, Attempt: 1, CancelledBy: "ann"}
	s.tell(&wire.ControllerMessage{Kind: &wire.ControllerMessage_Terminate{Terminate: order}})
	s.report()
	within(t, "the cancellation is kept", func() bool {
		results := n.agent.recalled().GetRecalled().GetResults()
		return len(results) == 1 && results[0].GetCancellation().GetCancelledBy() == "ann" && results[0].GetReport().GetRanNanoseconds() > 0
	})
}
