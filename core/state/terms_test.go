package state

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestApplyPlanRefusesNodesThatAJobsTermsForbid(t *testing.T) {
	r := newReplica(t)
	r.accepted(core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 8}, Labels: map[string]string{"rack": "r1", "ib": ""}})
	r.addNode("n2", 8, 0)
	for _, c := range []struct {
		terms core.Terms
		says  string
	}{
		{core.Terms{Constraint: "ib&rack=r1"}, "the nodes do not satisfy the job's constraint"},
		{core.Terms{NodeList: "n1"}, "required node n1 is missing"},
		{core.Terms{Exclude: "n[2-9]"}, "node n2 is excluded"},
	} {
		id := r.submit(job(onTerms(c.terms)))[0]
		want(t, "refused", r.plan(core.Start{Job: id, Nodes: []string{"n2"}}).Refused, []string{"job " + id.String() + ": " + c.says})
		r.mustStart(id, "n1")
	}
}
