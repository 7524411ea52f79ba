package scheduler

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

const (
	// strandedInterval is how often the plans of a policy without stranded jobs are checked.
	strandedInterval = time.Second

	// strandedGrace is how long a policy may strand jobs before it is reported. Some start only a few in each cycle.
	strandedGrace = 3 * time.Second
)

// Stranding describes a policy that leaves runnable jobs pending beside idle nodes, and gives no reason.
type Stranding struct {
	Policy string
	Jobs   int
	First  core.JobID // in queue order
	Since  time.Time
}

// Strandings returns the policies that currently strand jobs, by name. Any goroutine may call it.
func (s *Scheduler) Strandings() []Stranding {
	now := s.clock()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.strandings), func(st Stranding) bool { return now.Sub(st.Since) < strandedGrace })
}

// strandedJobs is the result of the last check of a policy's plan.
type strandedJobs struct {
	Stranding
	rows    []uint32 // ascending
	checked time.Time
}

// update checks a valid plan.
func (s *strandedJobs) update(input *abi.Picture, plan *abi.Plan, policy string, now time.Time) {
	if s.Jobs == 0 && now.Sub(s.checked).Abs() < strandedInterval {
		return
	}
	if s.Jobs == 0 {
		s.Since = now
	}
	s.rows, s.checked, s.Policy = plancheck.Stranded(input, plan), now, policy
	if s.Jobs = len(s.rows); s.Jobs > 0 {
		s.First = core.JobID(input.Jobs.ID[s.rows[0]])
	}
}

// publishStrandings updates the results of Strandings and LongestIdleWait from the policies in use.
func (s *Scheduler) publishStrandings() {
	var all []Stranding
	var longest idleWait
	for _, p := range s.pipelines {
		if len(p.window.Jobs) == 0 {
			p.stranded = strandedJobs{checked: p.stranded.checked}
			p.idle = idleWaits{checked: p.idle.checked}
		}
		if len(p.gates.Deferred) == 0 || !s.config.WatchStranded {
			p.gatedIdle = idleWaits{}
		} else {
			p.gatedIdle.update(p.gatedBesideIdle, p.queue.Now)
		}
		longest.keepLonger(p.idle.longest)
		longest.keepLonger(p.gatedIdle.longest)
		if p.stranded.Jobs > 0 {
			all = append(all, p.stranded.Stranding)
		}
	}
	slices.SortFunc(all, func(a, b Stranding) int { return strings.Compare(a.Policy, b.Policy) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.strandings, s.idleWait = all, longest
}
