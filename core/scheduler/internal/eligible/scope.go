package eligible

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/scheduler/internal/inventory"
	"github.com/rowelhq/rowel/core/scheduler/internal/match"
)

// Source is the state that a cycle reads: a state.View or a synthetic cluster.
type Source interface {
	inventory.Source
	Pending() iter.Seq[*core.Job] // by ID
	Holders() iter.Seq[*core.Job] // the jobs that count against limits, also in another batch system
	Used(*cluster.Count) uint64   // the usage of a limit
	Job(core.JobID) *core.Job
	Priorities(now time.Time) *cluster.Priorities
}

// Scope is the subject of one policy's cycle.
type Scope struct {
	Source       Source
	Now          time.Time
	Partitions   []string        // those that the policy schedules; nil: all
	Site         cluster.Site    // nil: the factors alone give the priorities
	Topology     *topology.Set   // nil: it is flat
	Hidden       map[string]bool // nodes to treat as down
	Claims       []Claim         // of the other policies
	LicenseWaits []LicenseWait   // likewise
	Preemptions  []Preemption    // of all policies
	Splits       bool            // jobs may take unequal shares of their nodes

	SeesAlternatives bool // the policy gets a candidate for each partition of a job

	// Schedules reports whether the policy schedules the heterogeneous job of a leader. Nil: none.
	Schedules func(leader core.JobID) bool

	// Sharing, if set, limits the scope to the jobs that may share CPUs, and offers them those in use.
	Sharing inventory.Sharing
}

// preemptors returns the jobs of Preemptions, or nil.
func (s *Scope) preemptors() map[core.JobID]bool {
	if len(s.Preemptions) == 0 {
		return nil
	}
	jobs := map[core.JobID]bool{}
	for i := range s.Preemptions {
		jobs[s.Preemptions[i].Job] = true
	}
	return jobs
}

func (s *Scope) hasPartition(name string) bool {
	return s.Partitions == nil || slices.Contains(s.Partitions, name)
}

func (s *Scope) wants(job *core.Job) bool { return s.Partitions == nil || s.Has(job.Spec) }

// Has reports whether a job may run in a partition of the scope.
func (s *Scope) Has(spec *core.JobSpec) bool {
	if s.Sharing.JobsPerCPU > 0 && !MayShare(s.Source.Rules(), spec, s.Sharing.Partition) {
		return false
	}
	for partition := range strings.SplitSeq(cmp.Or(spec.On().Partitions, spec.Partition), ",") {
		if s.hasPartition(partition) {
			return true
		}
	}
	return false
}

// MayShare reports whether a job may take CPUs that other jobs of a partition use.
func MayShare(rules *cluster.Rules, spec *core.JobSpec, partition string) bool {
	there := core.JobSpec{Partition: partition, Exclusive: spec.Exclusive, Terms: spec.Terms}
	return !match.NeedsIdleNodes(spec) && rules.JobsPerCPU(&there) > 0
}
