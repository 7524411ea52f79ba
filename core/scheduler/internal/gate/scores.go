package gate

import (
	"math"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Scores is the cluster.Site of the gates that score. Jobs are added to it, but other changes make a new one. Any
// goroutine may read it.
//
// A job's priority is the base plus its score. If a score is fractional or too large for that, all scores go through a
// logarithm, which keeps their order.
type Scores struct {
	*table
	logarithmic bool
}

type table struct {
	mu     sync.RWMutex
	jobs   map[place]score // guarded by mu
	failed map[string]bool // the gates that have failed to score; guarded by mu
	uneven bool            // some score needs the logarithm; guarded by mu
}

// place is a job in one of its partitions.
type place struct {
	job       core.JobID
	partition string
}

type score struct {
	spec      *core.JobSpec // the request that was scored
	value     float64
	isDefault bool // it equals the job's own priority, which then goes on changing with its factors
}

func newTable() *table {
	return &table{jobs: map[place]score{}, failed: map[string]bool{}}
}

// The logarithm gives each doubling of a score so many priorities, from the smallest score that differs from 0.
const (
	stepsPerDoubling = 10_000
	smallestScore    = 0x1p-40
)

// Priority implements cluster.Site.
func (s *Scores) Priority(job *core.Job, partition string) (priority uint32, value float64, given bool) {
	known, found := s.get(place{job.ID, partition})
	if !found || known.isDefault && !s.logarithmic || cluster.Override(job) != 0 {
		return 0, 0, false
	}
	share := known.value
	if s.logarithmic {
		share = math.Copysign(min(math.Round(stepsPerDoubling*math.Log2(1+math.Abs(share)/smallestScore)), core.BasePriority-1), share)
	}
	return uint32(core.BasePriority + share), known.value, true
}

// Failed reports whether a gate has failed to score a job since all were last scored.
func (s *Scores) Failed(gate string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failed[gate]
}

func (t *table) get(at place) (score, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	known, found := t.jobs[at]
	return known, found
}

func (t *table) set(at place, s score) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fits := s.value == math.Trunc(s.value) && s.value > -core.BasePriority && s.value < cluster.TopPriority-core.BasePriority
	t.jobs[at], t.uneven = s, t.uneven || !fits && !s.isDefault
}

func (t *table) fail(gate string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed[gate] = true
}
