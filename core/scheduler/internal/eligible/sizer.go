package eligible

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// maxSizerCache bounds the results that a Sizer keeps.
const maxSizerCache = 10_000

// Sizer finds the size of any pending job, eligible or not. The zero value is ready for Begin.
type Sizer struct {
	Assessor
	sets map[match.Shape]uint32
}

// Begin reads the nodes of a scope.
func (s *Sizer) Begin(scope Scope) {
	_, rebuilt := s.begin(scope)
	if rebuilt || s.Match.CacheSize() > maxSizerCache {
		s.resetCaches()
		s.sets = nil
	}
}

// Size returns a job in one of its partitions, on the fewest nodes that hold it if all are in service and none is
// reserved. It has a set only if its size depends on its nodes.
func (s *Sizer) Size(job *core.Job, partition string) Candidate {
	c := Candidate{Job: job, ID: job.ID}
	c.Spec, c.Count, c.Nodes = s.InPartition(job.Spec, partition), job.Startable(), job.Spec.Nodes
	c.TimeLimit = Seconds(c.Spec.LimitAt(s.Now))
	if in := s.Limits.class(c.Spec).Partition; in != nil {
		c.Shape = s.Match.Requested(c.Spec, s.Match.Region(in, cluster.Ground{}, c.Spec), true)
		if c.Spec.Exclusive || c.Spec.On().NodeMemory {
			c.Set = lazymap.Get(&s.sets, c.Shape, func() uint32 { return s.Match.SetOfRequested(c.Shape) })
		}
		if c.Spec.Exclusive {
			c.Need.CPUs = max(c.Need.CPUs, s.Match.SmallestNode(c.Shape))
		}
	}
	return c
}
