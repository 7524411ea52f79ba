package gate

import (
	"math"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Scores is the cluster.Site of the rules that score. Jobs are added to it, but other changes make a new one. Any
// goroutine may read it.
//
// A job's priority is the base plus its score. If a score is fractional or too large for that, a scale gives the
// priorities of all.
type Scores struct {
	*table
	scale *scale // guarded by the table's mu; nil: none is needed
}

type table struct {
	mu     sync.RWMutex
	jobs   map[place]score // guarded by mu
	failed map[string]bool // the rules that have failed as a whole; guarded by mu
	uneven bool            // some score needs a scale; guarded by mu
}

type score struct {
	spec      *core.JobSpec // the request that was scored
	value     float64
	isDefault bool // it equals the job's own priority, which then goes on changing with its factors
}

func newTable() *table {
	return &table{jobs: map[place]score{}, failed: map[string]bool{}}
}

// Priority implements cluster.Site.
func (s *Scores) Priority(job *core.Job, partition string) (priority uint32, value float64, given bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	known, found := s.jobs[place{job: job.ID, partition: partition}]
	if !found || (known.isDefault && s.scale == nil) || cluster.Override(job) != 0 {
		return 0, 0, false
	}
	return s.priorityOf(known.value), known.value, true
}

// priorityOf returns the priority of any score. mu is held.
func (s *Scores) priorityOf(value float64) uint32 {
	if s.scale != nil {
		return s.scale.of(value)
	}
	return uint32(min(max(core.BasePriority+value, 1), cluster.TopPriority-1))
}

// Failed reports whether a rule has failed as a whole since all jobs were last scored.
func (s *Scores) Failed(gate string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failed[gate]
}

// scoresOf returns the Scores of a table. Once scaled, they stay so, or the priorities would jump.
func scoresOf(t *table, scaled bool) *Scores {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if !scaled && !t.uneven {
		return &Scores{table: t}
	}
	values := make([]float64, 0, len(t.jobs))
	for _, known := range t.jobs {
		values = append(values, known.value)
	}
	return &Scores{table: t, scale: newScale(values)}
}

// with returns the Scores after some jobs were added to the table. They are new if other jobs' priorities change.
func (s *Scores) with(added []*core.Job) *Scores {
	if s.makeRoom(added) {
		return s
	}
	return scoresOf(s.table, true)
}

// makeRoom reports whether the added jobs have their priorities without a new scale.
func (s *Scores) makeRoom(added []*core.Job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scale == nil {
		return !s.uneven
	}
	for _, job := range added {
		for _, partition := range job.Spec.Partitions() {
			known, found := s.jobs[place{job: job.ID, partition: partition}]
			if found && !s.scale.insert(known.value) && len(s.scale.scores) <= maxRescaled {
				return false
			}
		}
	}
	return true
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
	t.jobs[at] = s
	if !fits && !s.isDefault {
		t.uneven = true
	}
}

func (t *table) fail(gate string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed[gate] = true
}
