package state

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestNodeFaultsNeverHoldAJob(t *testing.T) {
	r := newReplica(t)
	id := r.submit(job())[0]
	for i := range *r.View().Rules().JobRules("").MaxFailedStarts + 1 {
		node := fmt.Sprint("n", i)
		r.addNode(node, 8, 0)
		r.mustStart(id, node)
		r.apply(core.ReportJobs{Reports: []core.JobReport{
			{Job: id, Attempt: i + 1, State: core.JobBootFail, Unstarted: true, Drain: "broken", FaultyNode: node},
		}})
		want(t, "held", r.View().Job(id).Held, core.NotHeld)
	}
}
