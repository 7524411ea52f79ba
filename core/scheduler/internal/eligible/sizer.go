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
	r := &Request{Spec: s.InPartition(job.Spec, partition)}
	r.Nodes, r.TimeLimit = job.Spec.Nodes, Seconds(r.Spec.LimitAt(s.Now))
	if in := s.Limits.class(r.Spec).Partition; in != nil {
		r.Shape = s.Match.Requested(r.Spec, s.Match.Region(in, cluster.Ground{}, r.Spec), true)
		if r.Spec.Exclusive || r.Spec.On().NodeMemory {
			r.Set = lazymap.Get(&s.sets, r.Shape, func() uint32 { return s.Match.SetOfRequested(r.Shape) })
		}
		if r.Spec.Exclusive {
			r.Need.CPUs = max(r.Need.CPUs, s.Match.SmallestNode(r.Shape))
		}
	}
	return Candidate{Request: r, Job: job, ID: job.ID, Count: job.Startable()}
}
