package scheduler

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// LongestIdleWait returns the job that a policy has left pending the longest, with or without a reason, while idle
// nodes could run it. The job is 0 if there is none. Any goroutine may call it.
func (s *Scheduler) LongestIdleWait() (core.JobID, time.Duration) {
	now := s.clock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idleWait.job == 0 || now.Sub(s.idleWait.since) < strandedGrace {
		return 0, 0
	}
	return s.idleWait.job, now.Sub(s.idleWait.since)
}

// idleWait is a job that has been pending beside idle nodes without interruption.
type idleWait struct {
	job   core.JobID
	since time.Time
}

func (w *idleWait) keepLonger(other idleWait) {
	if other.job != 0 && (w.job == 0 || other.since.Before(w.since)) {
		*w = other
	}
}

// idleWaits follows the jobs of one policy that are pending beside idle nodes.
type idleWaits struct {
	since   map[core.JobID]time.Time
	longest idleWait
	checked time.Time
}

// update checks a valid plan, at most once in strandedInterval.
func (w *idleWaits) update(input *abi.Picture, plan *abi.Plan, now time.Time) {
	if now.Sub(w.checked).Abs() < strandedInterval {
		return
	}
	before, rows := w.since, plancheck.BesideIdle(input, plan)
	*w = idleWaits{since: make(map[core.JobID]time.Time, len(rows)), checked: now}
	for _, row := range rows {
		job := core.JobID(input.Jobs.ID[row])
		since, known := before[job]
		if !known {
			since = now
		}
		w.since[job] = since
		w.longest.keepLonger(idleWait{job, since})
	}
}
