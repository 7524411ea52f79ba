package history

import (
	"maps"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
)

// endCounts counts finished jobs by state.
type endCounts struct {
	mu      sync.Mutex
	byState map[core.JobState]uint64 // guarded by mu
}

// EndCounts returns how many finished jobs Run has recorded since the history was opened, by state.
func (h *History) EndCounts() map[core.JobState]uint64 {
	h.ended.mu.Lock()
	defer h.ended.mu.Unlock()
	return maps.Clone(h.ended.byState)
}

func (c *endCounts) add(states []core.JobState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byState == nil {
		c.byState = map[core.JobState]uint64{}
	}
	for _, state := range states {
		c.byState[state]++
	}
}

// newStates returns the states of the jobs that have no record yet. A requeued attempt is not a finished job.
func newStates(tx *bolt.Tx, jobs []*core.Job) (states []core.JobState) {
	records := tx.Bucket(bucketJobs)
	for _, job := range jobs {
		if !job.QueuedAgain() && records.Get(recordKey(job.ID, AttemptOf(job))) == nil {
			states = append(states, job.State)
		}
	}
	return states
}
