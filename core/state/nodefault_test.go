package state

import (
	"fmt"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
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

func TestLabelLimitFollowsTheFeatureLevel(t *testing.T) {
	node := core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 1}, Labels: map[string]string{}}
	for i := range 500 {
		node.Labels[fmt.Sprint("feature.node.kubernetes.io/cpu-cpuid.", i)] = "true"
	}
	newReplica(t).accepted(node)
	if validateRegistration(node, feature.ManyLabels-1) == nil {
		t.Error("accepted at a level where older controllers refuse it")
	}
}
