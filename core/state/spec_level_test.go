package state

import (
	"bytes"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestUpgradedStrictClusterKeepsRefusingJobsOverALimit(t *testing.T) {
	limited := func(s *core.ClusterSpec) {
		s.Slurm.Strict = true
		s.QOS = []core.QOS{{Name: "a", Limits: core.Limits{PerJob: core.Bounds{CPUs: most(1)}}}}
	}
	large := job(func(s *core.JobSpec) { s.QOS, s.CPUsPerTask = "a", 2 })
	r := atLevel(5, newReplica(t))
	r.specify(limited)
	r.Reach(6)
	r.refused(core.Denied, submission("upgraded", large))
	r.specify(func(s *core.ClusterSpec) { s.QOS[0].Priority = 1 })
	r.refused(core.Denied, submission("replaced", large))
	r.edit(func(s *core.ClusterSpec) { s.QOS[0].Priority = 2 })
	if err := r.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	r.refused(core.Denied, submission("edited and restored", large))
	r.specify(func(s *core.ClusterSpec) { s.QOS[0].DenyOnLimit = new(false) })
	r.submit(large)
	r.specify(func(s *core.ClusterSpec) { s.QOS[0].DenyOnLimit, s.Jobs.DenyOnLimit = nil, new(false) })
	r.submit(large)

	created := newReplica(t)
	created.specify(limited)
	created.submit(large)
}
