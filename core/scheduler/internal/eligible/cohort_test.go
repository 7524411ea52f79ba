package eligible

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestJobsThatDifferOnlyInOriginShareACohort(t *testing.T) {
	var cs cohorts
	of := func(cpus uint32, script string) *cohort {
		return cs.of(&core.JobSpec{User: "ann", Nodes: 1, Tasks: 1, CPUsPerTask: cpus, Origin: &core.Origin{Command: script}})
	}
	first := of(1, "/a.sh")
	if of(1, "/b.sh") != first {
		t.Error("another script made another cohort")
	}
	if of(2, "/a.sh") == first {
		t.Error("another request has the same cohort")
	}
}
