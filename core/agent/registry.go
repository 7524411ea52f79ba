package agent

import (
	"maps"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// rememberedJobs is for how many finished attempts a late or repeated launch is still recognised.
const rememberedJobs = 1 << 16

// registry tracks the attempts that run or have run here, so that each is launched once.
type registry struct {
	mu       sync.Mutex             // guards all below
	live     map[spool.Attempt]*job // launched and not finished
	newest   map[core.JobID]uint32  // the highest attempt ever launched
	past     []spool.Attempt        // acknowledged, oldest first from pastHead on; a ring once full
	pastHead int
	closed   bool

	running sync.WaitGroup // one for each live job; grows under mu while not closed
}

func newRegistry() *registry {
	return &registry{live: map[spool.Attempt]*job{}, newest: map[core.JobID]uint32{}}
}

// admit adds a job, unless this or a newer attempt was launched before or the agent is stopping. It returns the older
// attempts that still run here.
func (r *registry) admit(j *job) (older []*job, admitted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	newest, known := r.newest[j.attempt.Job]
	if r.closed || (known && newest >= j.attempt.Number) {
		return nil, false
	}
	if known {
		for key, other := range r.live {
			if key.Job == j.attempt.Job {
				older = append(older, other)
			}
		}
	}
	r.newest[j.attempt.Job] = j.attempt.Number
	r.live[j.attempt] = j
	r.running.Add(1)
	return older, true
}

// admitHost adds a host for the tasks of a job whose script runs elsewhere, unless it or one of a newer attempt runs. A
// finished host may be followed by another.
func (r *registry) admitHost(j *job) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.live[j.attempt] != nil || r.newest[j.attempt.Job] > j.attempt.Number {
		return false
	}
	r.newest[j.attempt.Job] = j.attempt.Number
	r.live[j.attempt] = j
	r.running.Add(1)
	return true
}

// hasSeen reports whether this or a newer attempt was launched.
func (r *registry) hasSeen(key spool.Attempt) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newest[key.Job] >= key.Number
}

// adopt notes a job that runs here already.
func (r *registry) adopt(j *job) {
	r.markSeen(j.attempt)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live[j.attempt] = j
	r.running.Add(1)
}

// markSeen notes an attempt that an earlier agent process has launched.
func (r *registry) markSeen(key spool.Attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newest[key.Job] = max(r.newest[key.Job], key.Number)
}

// remove notes that a job has finished.
func (r *registry) remove(j *job) {
	r.mu.Lock()
	delete(r.live, j.attempt)
	r.mu.Unlock()
	close(j.done)
	r.running.Done()
}

// acknowledged lets an attempt fall out of memory once rememberedJobs others followed.
func (r *registry) acknowledged(key spool.Attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.live[key]; j != nil {
		j.acknowledged.Store(true)
	}
	if len(r.past) < rememberedJobs {
		r.past = append(r.past, key)
		return
	}
	dropped := r.past[r.pastHead]
	r.past[r.pastHead] = key
	r.pastHead = (r.pastHead + 1) % len(r.past)
	if r.newest[dropped.Job] == dropped.Number {
		delete(r.newest, dropped.Job)
	}
}

// find returns the job if it runs here, else nil.
func (r *registry) find(key spool.Attempt) *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.live[key]
}

// jobs returns everything that runs here.
func (r *registry) jobs() []*job {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.live))
}

// close makes admit refuse everything and returns what still runs.
func (r *registry) close() []*job {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	return r.jobs()
}
