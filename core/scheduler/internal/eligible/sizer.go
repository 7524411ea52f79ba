package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// maxSizerCache bounds the results that a Sizer keeps.
const maxSizerCache = 10_000

// Sizer finds the size of any pending job, eligible or not. The zero value is ready for Begin.
type Sizer struct{ Assessor }

// Begin reads the nodes of a scope.
func (s *Sizer) Begin(scope Scope) {
	_, rebuilt := s.begin(scope)
	if rebuilt || s.Match.CacheSize() > maxSizerCache {
		s.resetCaches()
	}
}

// Size returns a job in one of its partitions, on the fewest nodes that hold it if all are in service and none is
// reserved.
func (s *Sizer) Size(job *core.Job, partition string) Candidate {
	c := Candidate{Job: job, ID: job.ID}
	c.Spec, c.Count, c.Nodes = s.InPartition(job.Spec, partition), job.Startable(), job.Spec.Nodes
	c.TimeLimit = Seconds(c.Spec.LimitAt(s.Now))
	if in := s.Limits.class(c.Spec).Partition; in != nil {
		c.Shape = s.Match.Requested(c.Spec, s.Match.Region(in, cluster.Ground{}, c.Spec), true)
		if c.Spec.Exclusive {
			c.Need.CPUs = max(c.Need.CPUs, s.Match.SmallestNode(c.Shape))
		}
	}
	return c
}
