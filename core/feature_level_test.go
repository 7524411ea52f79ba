package core

import "testing"

func TestSlurmFeaturesRequireLevel5(t *testing.T) {
	job := JobSpec{Name: "a", User: "a", WorkDir: "/", Nodes: 1, Tasks: 1, CPUsPerTask: 1, Terms: &Terms{Constraint: "a:1,b"}}
	spec := ClusterSpec{Nodes: []NodeSpec{{Nodes: "n1", Features: []string{"a:1"}}}}
	spec.Normalize()
	for _, validate := range []func(uint32) error{job.ValidateAt, spec.ValidateAt} {
		if before, after := validate(4), validate(5); before == nil || after != nil {
			t.Errorf("level 4: %v; level 5: %v", before, after)
		}
	}
}
